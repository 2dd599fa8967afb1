// A user's program with `synod/libsql`, which a release runs with `write`, and the current build with `read`. There is
// one member, so that no peer can repair an unreadable directory.
import assert from 'node:assert/strict'
import { createClient, restoreFromBackup, type Client } from 'synod/libsql'

const [mode] = process.argv.slice(2)
const backup = 'libsql.backup'
const words = Array.from({ length: 25 }, (_, i) => `wörd${i}`)

async function createFilled(data: string): Promise<Client> {
  const client = createClient({ data, snapshotEntries: 10 })
  await client.execute('CREATE TABLE words (word TEXT)')
  for (const word of words) await client.execute('INSERT INTO words VALUES (?)', [word])
  return client
}

async function assertOpens(data: string): Promise<void> {
  const client = createClient({ data })
  await client.execute("INSERT INTO words VALUES ('end')")

  const { rows } = await client.execute('SELECT word FROM words ORDER BY rowid')
  assert.deepEqual({ data, words: rows.map(({ word }) => word) }, { data, words: [...words, 'end'] })
  await client.close()
}

if (mode === 'write') {
  const client = await createFilled('closed')
  const member = await client.member
  await member.backup(backup)
  await client.close()

  // This member is not closed, so the next start has to recover its database.
  await createFilled('abandoned')
  process.exit(0)
}

await restoreFromBackup({ data: 'restored' }, backup)
for (const data of ['closed', 'abandoned', 'restored']) await assertOpens(data)
