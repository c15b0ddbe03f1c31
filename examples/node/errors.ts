// Reads DynamoDB's error from a failed call.

import type { ServiceError } from "@grpc/grpc-js";
import { DynamoDBErrorDetail, ErrorStatus } from "./generated/stator/v1/data";

/** Returns nothing if the error is not DynamoDB's, as when a connection fails. */
export function detailOf(error: unknown): DynamoDBErrorDetail | undefined {
  const [status] = (error as ServiceError).metadata?.get("grpc-status-details-bin") ?? [];
  if (!status) {
    return undefined;
  }
  const packed = ErrorStatus.decode(status as Buffer).details?.find(
    (detail) => detail.typeUrl === "type.googleapis.com/stator.v1.DynamoDBErrorDetail",
  );
  return packed?.value && DynamoDBErrorDetail.decode(packed.value);
}
