import {
  crc32,
  encodeUtf8,
  type Command,
  type Membership,
  type SnapshotId,
} from '../../packages/synod/src/core/index.ts'

// Parts that the samples of several formats share. Within a sample, neighboring fields have different values, so that
// swapping two of them changes the bytes.

const bytes = encodeUtf8('operations')

export const command: Command = { origin: 'a', sequence: 2 ** 32 + 5, checksum: crc32(bytes), bytes }

/** In the middle of a joint change, so that every field is in use. */
export const membership: Membership = {
  voters: ['a', 'b'],
  outgoing: ['a', 'c'],
  learners: ['d', 'e'],
  learnersNext: ['c'],
  autoLeave: true,
  joining: ['e'],
  contacts: { a: 'here', d: 'thère' },
}

export const snapshot: SnapshotId = { index: 40, term: 3, membership }

export const signature: Uint8Array = encodeUtf8('signed')

/** 32 different bytes in hexadecimal, the first of which is `first`. */
export function digest(first: number): string {
  return Buffer.from(Array.from({ length: 32 }, (_, i) => first + i)).toString('hex')
}

export const logSummary = {
  spans: [
    { first: 1, term: 1, hasBatches: false, checksum: undefined },
    { first: 2, term: 1, hasBatches: true, checksum: 0xfe_dc_ba_98 },
  ],
  decided: 2 ** 40,
  lastIndex: 2 ** 40 + 3,
}
