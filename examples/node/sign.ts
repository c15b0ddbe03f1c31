// Signs the calls of any stub of @grpc/grpc-js with an access key.

import { createHash, createHmac } from "node:crypto";
import { InterceptingCall, type Interceptor, type Metadata } from "@grpc/grpc-js";

/** Only a temporary key has a session token. */
export interface AccessKey {
  id: string;
  secret: string;
  sessionToken?: string;
}

/** Put it last among the interceptors, so that nothing changes a signed request. */
export function signWith(key: AccessKey): Interceptor {
  return (options, nextCall) => {
    const { path, requestSerialize } = options.method_definition;
    let startSigned: (body: Buffer) => void;
    return new InterceptingCall(nextCall(options), {
      // The metadata waits for the request, because the signature covers it.
      start(metadata, listener, next) {
        startSigned = (body) => next(signed(metadata, key, path, body), listener);
      },
      // The stub serializes it again. In JavaScript, one object always gives the same bytes.
      sendMessage(request, next) {
        startSigned(requestSerialize(request));
        next(request);
      },
    });
  };
}

function signed(given: Metadata, key: AccessKey, method: string, body: Buffer): Metadata {
  const date = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
  const digest = createHash("sha256").update(body).digest("hex");
  const lines = ["STATOR-HMAC-SHA256", method, date, key.id, key.sessionToken ?? "", digest];
  const signature = createHmac("sha256", key.secret).update(lines.join("\n")).digest("hex");

  const metadata = given.clone();
  metadata.set("x-stator-access-key", key.id);
  metadata.set("x-stator-date", date);
  metadata.set("x-stator-signature", signature);
  if (key.sessionToken) {
    metadata.set("x-stator-session-token", key.sessionToken);
  }
  return metadata;
}
