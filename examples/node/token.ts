// Sends a service account's token with each call. It needs a channel with TLS.

import { readFile } from "node:fs/promises";
import { type CallCredentials, credentials, Metadata } from "@grpc/grpc-js";

/** It reads the file for each call, because the kubelet renews it. */
export function tokenFrom(file: string, role = ""): CallCredentials {
  return credentials.createFromMetadataGenerator((_, done) => {
    readFile(file, "utf8")
      .then((token) => {
        const metadata = new Metadata();
        metadata.set("authorization", `Bearer ${token.trim()}`);
        metadata.set("x-stator-role", role);
        return metadata;
      })
      .then((metadata) => done(null, metadata), done);
  });
}
