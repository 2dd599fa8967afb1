import { mkdirSync, renameSync, rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { recordsIn, temporaryLogPath } from '../../../test/fixtures/observe/audit-files.ts'
import { silent } from '../../../test/fixtures/one-node.ts'
import { AuditFile } from './audit-file.ts'

// The audit log's file survives rotation and write errors, and never hides a gap.

test('a renamed file is replaced, and records that had to be dropped are counted in the log', async () => {
  const path = temporaryLogPath()
  const errors: string[] = []
  // Only 16 bytes may wait, which is two records.
  const waitingBytesMax = 16
  const file = new AuditFile(path, { ...silent, error: (message) => void errors.push(message) }, waitingBytesMax)
  file.append({ n: 1 })
  await file.flush()

  // The file is rotated, and a directory in its place makes every write fail.
  renameSync(path, `${path}.1`)
  mkdirSync(path)
  for (const n of [2, 3, 4, 5]) {
    file.append({ n })
    await file.flush()
  }
  expect(errors).toEqual([expect.stringContaining('cannot write the audit log'), expect.stringContaining('dropping')])

  rmSync(path, { recursive: true })
  await file.flush()
  file.append({ n: 6 })
  await file.close()

  expect(recordsIn(`${path}.1`)).toEqual([{ n: 1 }])
  expect(recordsIn(path)).toMatchObject([{ n: 2 }, { n: 3 }, { dropped: 2 }, { n: 6 }])
  expect(file.dropped).toBe(2)
})
