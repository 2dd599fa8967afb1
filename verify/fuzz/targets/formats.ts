import { Malformed, present } from '../../../packages/synod/src/core/index.ts'
import { UnknownFormat } from '../../../packages/synod/src/journal/format.ts'
import { StorageFailure } from '../../../packages/synod/src/machine/index.ts'
import { DirectoryUnusable } from '../../../packages/synod/src/member/disk/directory.ts'
import { DamagedObject } from '../../../packages/synod/src/replicate/archive/envelope.ts'
import { allFormats } from '../../formats/all-formats.ts'
import type { Format } from '../../formats/format.ts'
import { joined, mutate } from '../draw.ts'
import { accepts, type Target, type Targets } from '../target.ts'

/** The encoded samples of a format in verify/formats. They include every kind of record, message or operation. */
export function samplesOf(name: string): Uint8Array[] {
  const format = allFormats.find((candidate) => candidate.name === name)
  const { samples, version } = present(format, `verify/formats/samples has the format ${name}`)
  return samples.map((sample) => sample.encode(version))
}

/** An input is the number of a sample, followed by that sample's edited bytes. */
function targetOf(format: Format): Target {
  const { version } = format
  const samples = format.samples.filter(({ decode }) => decode !== undefined)
  const corpus = samples.map((sample) => sample.encode(version))

  return {
    withoutChecksums: true,
    input(draw) {
      const which = draw.below(corpus.length)
      return joined(Uint8Array.of(which), mutate(draw, present(corpus[which], 'a sample'), corpus))
    },
    run(input) {
      const decode = present(samples[input[0] ?? 0]?.decode, 'the input begins with the number of a sample')
      // `StorageFailure` is how a replica refuses the snapshot of a later cluster level.
      const refusals = [Malformed, DirectoryUnusable, UnknownFormat, StorageFailure, DamagedObject]

      return accepts(() => decode(input.subarray(1), version), ...refusals)
    },
  }
}

/** Every format that is ever decoded gets a target, without being listed here. */
export const formatTargets: Targets = Object.fromEntries(
  allFormats
    .filter(({ samples }) => samples.some(({ decode }) => decode !== undefined))
    .map((format) => [format.name, targetOf(format)]),
)
