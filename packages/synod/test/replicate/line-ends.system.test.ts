import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { despiteSpawns, freePorts } from '../../../../verify/free-ports.ts'
import { replicate } from '../../src/replicate/index.ts'
import { sqlite } from '../../src/sqlite/index.ts'
import { folder } from '../fixtures/sqlite-store.ts'

// Goal: a cluster whose migration ran with CRLF, as under earlier releases, can grow. Method: members in this process.

const withLf = `CREATE TABLE mails (body);\nINSERT INTO mails VALUES ('Hello,\nAda')`
const withCrlf = withLf.replaceAll('\n', '\r\n')

test('a new member gets the text that its cluster has stored, although its own migration has other line ends', async () => {
  const root = folder()
  const port = await freePorts(2)
  const addresses = { a: `127.0.0.1:${port}`, b: `127.0.0.1:${port + 1}` }
  const start = async (node: 'a' | 'b', migration: string) => {
    const machine = sqlite({ migrations: [migration], apply: (db) => db.prepare('SELECT body FROM mails').get() })
    const cluster = node === 'a' ? { members: { a: addresses.a } } : { members: addresses, join: true }
    const member = await despiteSpawns(async () => replicate({ node, data: join(root, node), machine, ...cluster }))
    onTestFinished(async () => member.close())
    return member
  }

  const earlier = await start('a', withCrlf)
  await earlier.propose(null)
  await earlier.close()

  const upgraded = await start('a', withLf)
  await upgraded.propose(null)
  await upgraded.addMember('b', addresses.b)
  const added = await start('b', withLf)

  expect(await added.propose(null)).toEqual({ body: 'Hello,\r\nAda' })
})
