import { choose, present } from '../core/index.ts'
import { chance, pick } from './plan/draws.ts'
import type { VirtualDisk } from './virtual/virtual-disk.ts'

// The faults that damage the durable data of a simulated disk. Each chooses a random place in the files, with the
// disk's own random stream. The process notices the damage only when it reads that place.

/** Whether the file is a journal segment or a full snapshot. */
export function isDataFile(name: string): boolean {
  return name.startsWith('journal-') || name.startsWith('snapshot-')
}

/** Makes blocks unreadable, choosing among those in use, because most of a file may be empty. */
export function makeUnreadable(disk: VirtualDisk, blocks: number): void {
  const { random } = disk.world
  const names = dataFileNames(disk)
  if (names.length === 0) return

  for (let block = 0; block < blocks; block++) {
    const name = pick(random, names)
    const bytes = contentsOf(disk, name)

    let usedLength = bytes.length
    while (usedLength > 0 && bytes[usedLength - 1] === 0) usedLength--

    // `spoil` makes the whole block that contains this offset unreadable.
    disk.spoil(name, choose(random, usedLength))
  }
}

/** Corrupts up to `flips` single bytes. */
export function flipBits(disk: VirtualDisk, flips: number): void {
  const { random } = disk.world
  const names = dataFileNames(disk)
  if (names.length === 0) return

  for (let flip = 0; flip < flips; flip++) {
    const name = pick(random, names)
    const { length } = contentsOf(disk, name)
    if (length === 0) continue

    const at = choose(random, length)
    // Spare the file's last few writes, because recovery would mistake damage there for a write that a crash has cut
    // off. A byte from any earlier write is called "witnessed".
    if (!disk.isWitnessed(name, at)) continue
    disk.corrupt(name, at, 1)
  }
}

/** Deletes a file or cuts off its end. It may be a journal segment, a full snapshot or an incremental one. */
export function truncateFile(disk: VirtualDisk): void {
  const { random } = disk.world
  const names = [...disk.files.keys()].filter((name) => /^(?:journal|snapshot|increment)-\d/.test(name)).toSorted()
  if (names.length === 0) return

  // Half of the time, aim at the newest segment in use. That is the last but one, because the last is an empty spare.
  const hitsNewest = choose(random, 2) === 0
  const newest = hitsNewest ? names.filter((name) => name.startsWith('journal-')).at(-2) : undefined
  const name = newest ?? pick(random, names)

  const anyLength = choose(random, 1 + contentsOf(disk, name).length)
  const withinFirstQuarter = anyLength >> 2
  const blockBytes = 4096
  const atBlockBoundary = anyLength - (anyLength % blockBytes)
  const keptLength = pick(random, [0, anyLength, withinFirstQuarter, atBlockBoundary])

  // Truncating a file to `undefined` deletes it.
  const isDeleted = chance(random, 0.25)
  disk.truncate(name, isDeleted ? undefined : keptLength)
}

function dataFileNames(disk: VirtualDisk): string[] {
  return [...disk.files.keys()].filter(isDataFile).toSorted()
}

function contentsOf(disk: VirtualDisk, name: string): Uint8Array {
  return present(disk.files.get(name), 'the file is on the disk').bytes
}
