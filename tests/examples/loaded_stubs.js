// The Node example's interceptor with the stubs of @grpc/proto-loader, which needs no build.
// Its arguments are the built example, the contract's directory and the server's address.

const [example, contract, address] = process.argv.slice(2);
const requireOfExample = require("node:module").createRequire(`${example}/`);
const grpc = requireOfExample("@grpc/grpc-js");
const { loadSync } = requireOfExample("@grpc/proto-loader");
const { signWith } = requireOfExample("./build/sign.js");

const files = ["stator/v1/data.proto", "stator/v1/stream.proto"];
const definition = loadSync(files, { includeDirs: [contract], enums: String });
const { DynamoDB, DynamoDBErrorDetail, ErrorStatus } =
  grpc.loadPackageDefinition(definition).stator.v1;

const key = { id: process.env.AWS_ACCESS_KEY_ID, secret: process.env.AWS_SECRET_ACCESS_KEY };
const client = new DynamoDB(address, grpc.credentials.createInsecure(), {
  interceptors: [signWith(key)],
});
client.describeTable({ tableName: "Missing" }, (error) => {
  const [status] = error.metadata.get("grpc-status-details-bin");
  const { details } = ErrorStatus.deserialize(status);
  const packed = details.find((detail) => detail.type_url.endsWith(".DynamoDBErrorDetail"));
  console.log(DynamoDBErrorDetail.deserialize(packed.value).errorType);
  client.close();
});
