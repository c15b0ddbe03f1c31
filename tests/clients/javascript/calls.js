// Calls AWS's DAX client for JavaScript. programs.py says how it is spoken to.

const readline = require("node:readline");
const { Dax } = require("@amazon-dax-sdk/client-dax");

const bytes = (text) => Buffer.from(text, "base64");

function withBytes(name, value) {
  if (name === "B" && typeof value === "string") return bytes(value);
  return name === "BS" && Array.isArray(value) ? value.map(bytes) : value;
}

function withBase64(name, value) {
  return this[name] instanceof Uint8Array ? Buffer.from(this[name]).toString("base64") : value;
}

async function main() {
  const { AWS_REGION, AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN } = process.env;
  const client = new Dax({
    endpoints: [process.argv[2]],
    region: AWS_REGION,
    credentials: {
      accessKeyId: AWS_ACCESS_KEY_ID,
      secretAccessKey: AWS_SECRET_ACCESS_KEY,
      sessionToken: AWS_SESSION_TOKEN,
    },
  });
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [operation, body] = JSON.parse(line, withBytes);
    let answer;
    try {
      answer = await client[operation[0].toLowerCase() + operation.slice(1)](body);
    } catch (error) {
      const { code, name, message, cancellationReasons } = error;
      answer = { Error: code ?? name, Message: message, CancellationReasons: cancellationReasons };
    }
    const said = JSON.stringify(answer, withBase64) + "\n";
    await new Promise((written) => process.stdout.write(said, written));
  }
  process.exit(0);
}

main();
