import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { despiteSpawns as retryIfPortInUse, freePorts } from '../../../../verify/free-ports.ts'
import { replicate } from '../../src/replicate/index.ts'
import { sqlite } from '../../src/sqlite/index.ts'
import { folder as temporaryFolder } from '../fixtures/sqlite-store.ts'

// The same SQL migration may have CRLF line ends in one checkout of the code, and LF in another. If a string literal
// spans two lines, the two variants store different data. A cluster that was created with one variant must still accept
// code with the other, and all its members must keep the data that was stored originally.

const migrationWithLf = `CREATE TABLE mails (body);\nINSERT INTO mails VALUES ('Hello,\nAda')`
const migrationWithCrlf = migrationWithLf.replaceAll('\n', '\r\n')

test('a new member gets the text that its cluster has stored, although its own migration has other line ends', async () => {
  const root = temporaryFolder()
  const firstPort = await freePorts(2)
  const addresses = { a: `127.0.0.1:${firstPort}`, b: `127.0.0.1:${firstPort + 1}` }

  // Starts a member in this process. The member a founds the cluster alone, and b joins it.
  const start = async (node: 'a' | 'b', migration: string) => {
    // The state machine ignores its command, and returns the stored mail. So `propose(null)` reads that mail.
    const machine = sqlite({ migrations: [migration], apply: (db) => db.prepare('SELECT body FROM mails').get() })
    const cluster = node === 'a' ? { members: { a: addresses.a } } : { members: addresses, join: true }
    const member = await retryIfPortInUse(async () => replicate({ node, data: join(root, node), machine, ...cluster }))
    onTestFinished(async () => member.close())
    return member
  }

  // Create the cluster with CRLF. The command completes only after the migration has run.
  const originalA = await start('a', migrationWithCrlf)
  await originalA.propose(null)
  await originalA.close()

  // Restart a with LF, wait until it serves commands, and add b, also with LF.
  const restartedA = await start('a', migrationWithLf)
  await restartedA.propose(null)
  await restartedA.addMember('b', addresses.b)
  const b = await start('b', migrationWithLf)

  expect(await b.propose(null)).toEqual({ body: 'Hello,\r\nAda' })
})
