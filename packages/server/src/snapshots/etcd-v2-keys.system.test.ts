import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { etcdDirectory, recorded } from '../../test/fixtures/etcd-files.ts'
import { restore } from '../../test/fixtures/snapshots/killed-etcd.ts'

// An import leaves out the keys of etcd's v2 API, and warns about them. `etcdDirectory` writes a data directory with a
// database and a write-ahead log (WAL), and `restore` runs `synod snapshot restore` on it.

// etcd 3.4.23 saved /old/kept and /old/deleted in its .snap file. Then it deleted the latter, wrote /new, appended to
// /queue, and wrote and deleted /gone. It refused to delete /new under a false condition, and to delete the root.
test('keys of the v2 API are named, and damage to them does not prevent the import', async () => {
  const directory = etcdDirectory(recorded('3.4-v2.db'), recorded('3.4-v2.wal'))
  const warned = (text: string): object => ({ code: 0, stderr: expect.stringContaining(text) })
  // The warning names the keys that remain. `/queue/*` stands for what was appended to /queue.
  const successNamingKeys = warned('v2 API: /new, /old/kept, /queue/*. ')

  // Without a .snap file, the keys are found by replaying the whole WAL.
  expect(await restore(directory)).toMatchObject(successNamingKeys)

  // With it, only the WAL's entries after it are replayed. Its name is its term and index, in hexadecimal.
  const snap = join(directory, 'member/snap/0000000000000002-000000000000000d.snap')
  writeFileSync(snap, recorded('3.4-v2.snap'))
  expect(await restore(directory)).toMatchObject(successNamingKeys)

  writeFileSync(snap, 'damaged')
  expect(await restore(directory)).toMatchObject(warned('cannot tell whether'))
})
