// Makes the calls of Auth.js's adapter for sign-ins and sign-outs, and counts the wrong answers.
//     node sign_ins.js URL COUNT
import { DynamoDBAdapter } from "@auth/dynamodb-adapter";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";

const [endpoint, count] = process.argv.slice(2);
const marshallOptions = { removeUndefinedValues: true, convertClassInstanceToMap: true };
const client = DynamoDBDocument.from(new DynamoDB({ endpoint }), { marshallOptions });
const adapter = DynamoDBAdapter(client);

const counts = { signedIn: 0, missedUsers: 0, missedAccounts: 0, missedSessions: 0, keptSessions: 0 };
for (let number = 0; number < Number(count); number++) {
  const email = `user-${number}@example.com`;
  const { id } = await adapter.createUser({ email, emailVerified: null });
  if ((await adapter.getUserByEmail(email))?.id !== id) counts.missedUsers++;

  const account = { provider: "example", providerAccountId: `${number}` };
  await adapter.linkAccount({ ...account, userId: id, type: "oauth" });
  if ((await adapter.getUserByAccount(account))?.id !== id) counts.missedAccounts++;

  const sessionToken = `session-${number}`;
  await adapter.createSession({ sessionToken, userId: id, expires: new Date(Date.now() + 3.6e6) });
  if ((await adapter.getSessionAndUser(sessionToken))?.user.id === id) counts.signedIn++;
  else counts.missedSessions++;

  await adapter.deleteSession(sessionToken);
  if (await adapter.getSessionAndUser(sessionToken)) counts.keptSessions++;
}
console.log(JSON.stringify(counts));
