// Makes the calls of Auth.js's adapter for sign-ins and sign-outs, and prints each read after a
// write: its name, whether it showed the write, and the seconds that both took.
//     node sign_ins.js URL COUNT
import { DynamoDBAdapter } from "@auth/dynamodb-adapter";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";

const [endpoint, count] = process.argv.slice(2);
const marshallOptions = { removeUndefinedValues: true, convertClassInstanceToMap: true };
const client = DynamoDBDocument.from(new DynamoDB({ endpoint }), { marshallOptions });
const adapter = DynamoDBAdapter(client);

async function report(name, writeAndRead) {
  const began = performance.now();
  const shown = await writeAndRead();
  console.log(JSON.stringify({ name, shown, seconds: (performance.now() - began) / 1000 }));
  return shown;
}

for (let number = 0; number < Number(count); number++) {
  const email = `user-${number}@example.com`;
  let id;
  await report("user", async () => {
    ({ id } = await adapter.createUser({ email, emailVerified: null }));
    return (await adapter.getUserByEmail(email))?.id === id;
  });

  const account = { provider: "example", providerAccountId: `${number}` };
  await report("account", async () => {
    await adapter.linkAccount({ ...account, userId: id, type: "oauth" });
    return (await adapter.getUserByAccount(account))?.id === id;
  });

  const sessionToken = `session-${number}`;
  const isSignedIn = await report("sign-in", async () => {
    await adapter.createSession({ sessionToken, userId: id, expires: new Date(Date.now() + 3.6e6) });
    return (await adapter.getSessionAndUser(sessionToken))?.user.id === id;
  });
  if (!isSignedIn) continue; // The adapter deletes only a session that it finds.

  await report("sign-out", async () => {
    await adapter.deleteSession(sessionToken);
    return !(await adapter.getSessionAndUser(sessionToken));
  });
}
