import { expect, test } from 'vitest'
import { present } from '../../src/core/index.ts'
import { newPaxosWorld, nodes } from '../fixtures/member/paxos-participants.ts'

// A `Participant` runs one protocol, here Paxos. Besides its journal, it keeps the files `identity` and `peers`, which
// identify its own disk and those of its peers. It refuses to start if a file is missing or damaged, and warns against
// restoring a copy.

test.each([
  { lost: 'identity', message: 'the directory has a journal but no "identity" file' },
  { lost: 'peers', message: 'the directory has no "peers" file' },
  { lost: 'journal', message: 'the directory has lost its journal' },
])('a directory without its $lost is refused', ({ lost, message }) => {
  const world = newPaxosWorld()
  for (const id of nodes) world.start(id)
  world.run(1000)
  world.kill('a')

  const files = world.node('a').disk.files as Map<string, unknown>
  for (const name of files.keys()) if (name.startsWith(lost)) files.delete(name)

  world.start('a')
  world.run(1000)

  expect(present(world.node('a').halted, 'it has halted')).toMatchObject({
    code: 'corrupt',
    message: expect.stringContaining(`${message}. Do not restore the directory from a copy`),
  })
})

test.each(['identity', 'peers'])('a participant is not advised to restore a damaged %s file', (name) => {
  const world = newPaxosWorld()
  for (const id of nodes) world.start(id)
  world.run(1000)
  world.kill('a')

  // Overwrite some bytes after the file's 16-byte header, so that its checksum fails. A virtual disk ignores the writes
  // of a dead process, so start one just for this.
  world.start('a')
  world.node('a').disk.write(name, 20, Uint8Array.of(1, 2, 3, 4))
  world.kill('a')

  world.start('a')
  world.run(1000)

  const { message } = present(world.node('a').halted, 'it has halted')
  expect(message).toContain(`the file ${name} is damaged (checksum mismatch). Do not restore the directory from a copy`)
  expect(message).not.toContain('restore it')
})
