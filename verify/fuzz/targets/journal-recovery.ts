import { crc32, Reader } from '../../../packages/synod/src/core/index.ts'
import { UnknownFormat } from '../../../packages/synod/src/journal/format.ts'
import { scan, type Scan, type SegmentFile } from '../../../packages/synod/src/journal/index.ts'
import { Bench, write, type Record } from '../../../packages/synod/test/fixtures/journal/journal-bench.ts'
import { joined, mutate, type Draw } from '../draw.ts'
import { check, type Target } from '../target.ts'

const segmentBytes = 16_384

/** The same encoding as in the journal's tests. */
const codec = {
  readRecord(input: Reader): Record {
    const value = input.u53()
    input.bytes()
    return input.flag() ? { value, command: input.command() } : { value }
  },
}

/** Journals as members leave them: with few records, with a nearly full segment, with several segments. */
const benches = [3, 60, 400].map((records) => {
  const bench = new Bench()
  bench.formatted(segmentBytes)
  write(bench, bench.opened(segmentBytes).journal, 1, records)
  return { bench, files: [...bench.disk.files.values()].map(({ bytes }) => Uint8Array.from(bytes)), records }
})

/** An input is a journal's index, followed by its files. Only some files are damaged. */
export const journalRecovery: Target = {
  input(draw) {
    const which = draw.below(benches.length)
    const files = benches[which]?.files ?? []
    return joined(Uint8Array.of(which), ...files.map((file) => damaged(draw, file, files)))
  },
  run(input) {
    const journal = benches[(input[0] ?? 0) % benches.length]
    if (journal === undefined) throw new Error('there is no such journal')
    const { bench, files, records } = journal

    const segments: SegmentFile[] = []
    for (let at = 1; at < input.length; at += segmentBytes) {
      segments.push({ id: segments.length + 1, bytes: input.slice(at, at + segmentBytes), unreadable: [] })
    }

    const found = tryScan(segments)
    checkScan(found, records)

    // Recovers the same journal from a disk, on which every file keeps its length.
    for (const [i, { bytes }] of [...bench.disk.files.values()].entries()) {
      bytes.set(files[i] ?? [])
      const damage = segments[i]?.bytes
      if (damage?.length === bytes.length) bytes.set(damage)
    }
    const outcome = bench.outcome()
    if ('items' in outcome) checkScan(outcome, records)
    return found?.items.every(({ type }) => type !== 'hole') === true
  },
}

function tryScan(segments: readonly SegmentFile[]): Scan<Record> | undefined {
  try {
    return scan(segments, codec, (bytes) => codec.readRecord(new Reader(bytes)), crc32)
  } catch (error) {
    if (error instanceof UnknownFormat) return undefined
    throw error
  }
}

function checkScan(found: Scan<Record> | undefined, records: number): void {
  if (found === undefined) return

  let previous = 0
  for (const item of found.items) {
    if (item.type === 'hole') check(item.to >= item.from, 'a hole ends after its start')
    if (item.type !== 'records') continue
    for (const { value } of item.records) {
      if (value === 0) continue
      check(value > previous && value <= records, `records in order, not ${value} after ${previous}`)
      previous = value
    }
  }
}

/** Edits segment headers and records, because most of a segment is zeros. */
function damaged(draw: Draw, file: Uint8Array, files: readonly Uint8Array[]): Uint8Array {
  if (draw.chance(0.5)) return file

  const from = draw.of([0, 0, 4096, 4096, file.length - 4096])
  const to = draw.chance(0.8) ? Math.min(file.length, from + 4096) : file.length
  const edited = mutate(draw, file.subarray(from, to), files)
  const whole = joined(file.subarray(0, from), edited, file.subarray(to))
  if (draw.chance(0.2)) return whole

  const sameLength = new Uint8Array(file.length)
  sameLength.set(whole.subarray(0, file.length))
  return sameLength
}
