// race.js PORT USER PASSWORD: two imapflow clients race for each job in INBOX. The test appends
// swap() of docs/queues.md to this file.
const assert = require('node:assert/strict');
const {ImapFlow} = require('imapflow');

async function connect() {
  const [port, user, pass] = process.argv.slice(2);
  const client = new ImapFlow({host: 'localhost', port: Number(port), secure: true,
                               auth: {user, pass}, logger: false});
  await client.connect();
  await client.mailboxOpen('INBOX');
  return client;
}

async function main() {
  const clients = [await connect(), await connect()];
  const race = action => Promise.all(clients.map((client, n) => action(client, `worker-${n}`)));
  const [trap, ...jobs] = await clients[0].fetchAll('1:*', {flags: true});

  assert.deepEqual(await race((client, name) => client.messageFlagsSet(
    trap.uid, ['try-1', name], {uid: true, unchangedSince: trap.modseq})), [true, true]);

  for (const job of jobs) {
    const claims = await race((client, name) => swap(client, job, ['try-1', name]));
    assert.equal(claims.filter(Boolean).length, 1);
    const claim = claims.find(Boolean), winner = claims.indexOf(claim);
    const [late, successor] = [clients[winner], clients[1 - winner]];
    const takeover = await swap(successor, claim, ['try-1', 'try-2', 'worker-new']);
    assert.equal(await swap(late, claim, ['\\Deleted', 'job-done', `worker-${winner}`]), null);
    assert.ok(await swap(successor, takeover, ['\\Deleted', 'job-done', 'worker-new']));
    await successor.messageDelete(job.uid, {uid: true});
    assert.equal(await swap(late, claim, ['try-1', `worker-${winner}`]), null);
  }
  await race(client => client.logout());
}

main().catch(error => {
  console.error(error);
  process.exit(1);
});
