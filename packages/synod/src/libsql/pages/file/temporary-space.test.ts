import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { folder } from '../../../../test/fixtures/sqlite-store.ts'
import { smallVolume } from '../../../../test/fixtures/sqlite/full-disk.ts'
import { resultCode } from '../engine/c-api.ts'
import { TemporarySpace } from './temporary-space.ts'

const block = new Uint8Array(64 * 1024)
const reserveMebibytes = 25

/** Returns a function that adds a block to a new file, as a statement on a thread of its own does. It says if it could. */
function growingFile(volume: { freeMebibytes: number }): () => boolean {
  const file = new TemporarySpace(join(folder(), 'state.sqlite'), true).createFile(false)
  onTestFinished(() => file.close())
  let size = 0

  return () => {
    try {
      file.write(block, size)
    } catch (error) {
      expect(error).toMatchObject({ errcode: resultCode.full })
      return false
    }

    size += block.length
    volume.freeMebibytes -= block.length / 2 ** 20
    return true
  }
}

test('files that grow at once on many threads all stop before the reserve', () => {
  const volume = smallVolume()
  volume.freeMebibytes = 34

  let files = Array.from({ length: 13 }, () => growingFile(volume))
  while (files.length > 0) files = files.filter((grow) => grow())

  expect(volume.freeMebibytes).toBeGreaterThan(reserveMebibytes)
  expect(volume.freeMebibytes).toBeLessThan(32)
})

test('a large file leaves room for a small one', () => {
  const volume = smallVolume()
  volume.freeMebibytes = 40
  const growLarge = growingFile(volume)
  const growSmall = growingFile(volume)

  while (growLarge()) continue

  expect(Array.from({ length: 8 }, growSmall)).not.toContain(false)
})
