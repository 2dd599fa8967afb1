import { expect, test } from 'vitest'
import { crc32, seeded } from '../../core/index.ts'
import { VirtualDisk } from '../../simulator/index.ts'
import { Directory } from './directory.ts'

// Goal: a release refuses a directory that a later release has used, because it might misread it, but starts on older
// ones. Method: check and alter the format version in the file `openings`. A member rewrites that file at every start,
// with the number of the start, its `epoch`.

/** The offset of the format version in a metadata file. */
const versionAt = 8
const currentVersion = 5

/** Returns a directory in which a start has written `openings`. `runDisk` completes all disk operations. */
function directoryAfterStart(): { disk: VirtualDisk; directory: Directory; runDisk: () => void } {
  // The disk queues its operations here. The test needs none of its other callbacks.
  const calls: (() => void)[] = []
  const disk = new VirtualDisk({
    random: seeded(1),
    alive: () => true,
    schedule: (_, step) => void calls.push(step),
    happened: () => undefined,
    fault: () => undefined,
  })
  const runDisk = (): void => {
    for (let call = calls.shift(); call !== undefined; call = calls.shift()) call()
  }

  const directory = new Directory(disk, crc32)
  directory.writeOpenings({ epoch: 7 }, () => undefined)
  runDisk()
  return { disk, directory, runDisk }
}

test('each start marks the directory with the current version', () => {
  const { disk } = directoryAfterStart()

  expect(disk.files.get('openings')?.bytes[versionAt]).toBe(currentVersion)
})

test.each([
  { version: currentVersion, result: 'read', expected: { epoch: 7 } },
  { version: 4, result: 'read', expected: { epoch: 7 } },
  { version: 3, result: 'read', expected: { epoch: 7 } },
  { version: currentVersion + 1, result: 'refused', expected: { name: 'DirectoryUnusable' } },
])('a directory of version $version is $result', ({ version, expected }) => {
  const { disk, directory, runDisk } = directoryAfterStart()
  disk.write('openings', versionAt, Uint8Array.of(version))

  const outcomes: unknown[] = []
  directory.readOpenings((outcome) => outcomes.push(outcome))
  runDisk()

  expect(outcomes).toMatchObject([expected])
})
