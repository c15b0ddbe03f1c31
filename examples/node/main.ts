// A client of Stator's gRPC API: it creates a table, puts an item, reads it back, and then has two
// writes refused. Calls are signed with the key in AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and
// AWS_SESSION_TOKEN, or carry the service account token in the file of --token.

import { readFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type CallOptions, credentials, Metadata, type ServiceError } from "@grpc/grpc-js";
import { detailOf } from "./errors";
import * as pb from "./generated/stator/v1/data";
import { signWith } from "./sign";
import { tokenFrom } from "./token";

const tableName = "Greetings";
const key = { attributes: { Language: { s: "Node" } } };
const item = { attributes: { ...key.attributes, Greeting: { s: "Hello from Node" } } };

const { values: flags } = parseArgs({
  options: {
    address: { type: "string", default: "127.0.0.1:8001" },
    ca: { type: "string" }, // use TLS, and trust the certificate authority in this file
    token: { type: "string" }, // send the token in this file instead of signing
    role: { type: "string" }, // the token's role, if several trust it
  },
});
const client = connect();

function connect(): pb.DynamoDBClient {
  const transport = flags.ca
    ? credentials.createSsl(readFileSync(flags.ca))
    : credentials.createInsecure();
  if (flags.token) {
    const token = tokenFrom(flags.token, flags.role);
    return new pb.DynamoDBClient(flags.address, transport.compose(token));
  }
  const sign = signWith({
    id: process.env.AWS_ACCESS_KEY_ID ?? "",
    secret: process.env.AWS_SECRET_ACCESS_KEY ?? "",
    sessionToken: process.env.AWS_SESSION_TOKEN,
  });
  return new pb.DynamoDBClient(flags.address, transport, { interceptors: [sign] });
}

type Method<Request, Answer> = (
  request: Request,
  metadata: Metadata,
  options: CallOptions,
  done: (error: ServiceError | null, answer: Answer) => void,
) => unknown;

/** Calls a method of the stub with a deadline, and gives a promise in place of its callback. */
function call<Request, Answer>(method: Method<Request, Answer>, request: Request): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const options = { deadline: Date.now() + 30_000 };
    method.call(client, request, new Metadata(), options, (error, answer) =>
      error ? reject(error) : resolve(answer),
    );
  });
}

/** Creates the table unless it exists, and waits until it is active. */
async function createTable(): Promise<void> {
  try {
    await call(client.createTable, {
      tableName,
      attributeDefinitions: [
        {
          attributeName: "Language",
          attributeType: pb.ScalarAttributeType.SCALAR_ATTRIBUTE_TYPE_S,
        },
      ],
      keySchema: [{ attributeName: "Language", keyType: pb.KeyType.KEY_TYPE_HASH }],
      billingMode: pb.BillingMode.BILLING_MODE_PAY_PER_REQUEST,
    });
  } catch (error) {
    if (detailOf(error)?.errorType !== pb.ErrorType.ERROR_TYPE_RESOURCE_IN_USE) {
      throw error;
    }
  }
  for (;;) {
    const { table } = await call(client.describeTable, { tableName });
    if (table?.tableStatus === pb.TableStatus.TABLE_STATUS_ACTIVE) {
      return;
    }
    await setTimeout(100);
  }
}

async function putAndGet(): Promise<void> {
  await call(client.putItem, { tableName, item });
  const answer = await call(client.getItem, { tableName, key, consistentRead: true });
  console.log(greetingOf(answer.item));
}

/** Puts the item only if it is new: first by itself, and then in a transaction. */
async function putAgain(): Promise<void> {
  const put = {
    tableName,
    item,
    conditionExpression: "attribute_not_exists(Greeting)",
    returnValuesOnConditionCheckFailure:
      pb.ReturnValuesOnConditionCheckFailure.RETURN_VALUES_ON_CONDITION_CHECK_FAILURE_ALL_OLD,
  };
  await call(client.putItem, put).catch(explain);
  const other = { tableName, item: { attributes: { Language: { s: "Latin" } } } };
  await call(client.transactWriteItems, { transactItems: [{ put: other }, { put }] }).catch(explain);
}

/** Prints why a write was refused. It throws any other error again. */
function explain(error: unknown): void {
  const detail = detailOf(error);
  switch (detail?.errorType) {
    case pb.ErrorType.ERROR_TYPE_CONDITIONAL_CHECK_FAILED:
      console.log(`The condition failed on "${greetingOf(detail.item)}"`);
      break;
    case pb.ErrorType.ERROR_TYPE_TRANSACTION_CANCELED:
      console.log("The transaction was cancelled");
      for (const reason of detail.cancellationReasons ?? []) {
        const code = reason.code || detail.commonCancellationCode;
        console.log(`  ${code} "${greetingOf(reason.item)}"`);
      }
      break;
    default:
      throw error;
  }
}

function greetingOf(found?: pb.AttributeMap): string {
  return found?.attributes?.Greeting?.s ?? "";
}

async function main(): Promise<void> {
  try {
    await createTable();
    await putAndGet();
    await putAgain();
  } catch (error) {
    const detail = detailOf(error);
    console.error(detail ? `${pb.ErrorType[detail.errorType!]}: ${detail.message}` : `${error}`);
    process.exitCode = 1;
  } finally {
    client.close();
  }
}

main();
