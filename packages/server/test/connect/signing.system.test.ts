import { lstatSync } from 'node:fs'
import { cp, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { backupFromDirectory, connect, replicate, restoreFromBackup } from 'synod'
import { expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../fixtures/ports.ts'
import { journal as machine, signingOf } from '../fixtures/signed-journal.ts'

// Goal: commands that a client has signed survive a backup from a member's directory, with their signer. Method: four
// real PBFT members of a journal, whose command `append` stores a text with its author, and returns its index.

test('a backup from a directory verifies and applies the signed commands in its log', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'synod-signing-'))
  onTestFinished(async () => rm(directory, { recursive: true, force: true }))
  // Four peer ports, four client ports, and one for the restored member.
  const firstPeerPort = await freePorts(9)
  const firstClientPort = firstPeerPort + 4
  const restoredPort = firstClientPort + 4
  const names = ['a', 'b', 'c', 'd']
  const members = Object.fromEntries(names.map((name, index) => [name, `127.0.0.1:${firstPeerPort + index}`]))
  const clientAddress = (index: number): string => `127.0.0.1:${firstClientPort + index}`
  const addresses = names.map((_, index) => clientAddress(index))

  const running = await Promise.all(
    names.map(async (node, index) => {
      const signing = signingOf(node, 'abcd')
      const clients = { listen: clientAddress(index) }
      return replicate({ node, members, machine, engine: 'pbft', signing, clients, data: join(directory, node) })
    }),
  )
  const closeAll = async (): Promise<void> => void (await Promise.all(running.map(async (member) => member.close())))
  onTestFinished(closeAll)

  await using client = connect<typeof machine>(addresses, { signing: signingOf('alice', 'abcd') })
  const entries = ['one', 'two'].map((text) => ({ text, author: 'alice' }))
  const indexes = await Promise.all(entries.map(async ({ text }) => client.commands.append(text)))
  expect(indexes).toEqual([0, 1])

  // A member writes a snapshot when it closes, so copy the directory before that, while the commands are only in its
  // log. The read waits until member a has applied them.
  await running[0]?.read(() => undefined)
  await cp(join(directory, 'a'), join(directory, 'copy'), { recursive: true, filter: isCopied })
  await closeAll()

  const file = join(directory, 'backup')
  // Restore the copy as a cluster of one.
  const alone = { node: 'a', members: { a: `127.0.0.1:${restoredPort}` }, machine, data: join(directory, 'restored') }
  await backupFromDirectory({ data: join(directory, 'copy'), machine }, file)
  await restoreFromBackup(alone, file)

  await using restored = await replicate(alone)
  expect(await restored.queries.all()).toEqual(entries)
})

/** Leaves out the lock of the running member, which is a socket and cannot be copied. */
function isCopied(path: string): boolean {
  return !lstatSync(path).isSocket()
}
