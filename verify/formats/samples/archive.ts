import { archiveVersion, seal, unseal } from '../../../packages/synod/src/replicate/archive/envelope.ts'
import { keepKeyOf } from '../../../packages/synod/src/replicate/archive/keep.ts'
import { leaseKeyOf } from '../../../packages/synod/src/replicate/archive/leases.ts'
import { keyOf, latestKeyOf, parseKey, type ObjectName } from '../../../packages/synod/src/replicate/archive/layout.ts'
import {
  decodeLatest,
  decodeSegment,
  decodeSnapshotHeader,
  encodeGap,
  encodeLatest,
  encodeSegment,
  encodeSnapshotHeader,
  type Latest,
  type SnapshotHeader,
} from '../../../packages/synod/src/replicate/archive/objects.ts'
import { parentKeyOf, parseParentKey } from '../../../packages/synod/src/replicate/archive/parents.ts'
import { decodePlaceMessage, encodePlaceMessage } from '../../../packages/synod/src/replicate/base/place-message.ts'
import type { Format, Sample } from '../format.ts'

const lineage = '20270101T120000Z-0123456789ab'
const position = { index: 12, time: 1_798_804_803_000, link: '00112233aabbccdd' }

const names = {
  snapshot: { type: 'snapshot', ...position },
  segment: { type: 'segment', ...position, after: 9, needsCode: false },
  'segment with a migration': { type: 'segment', ...position, after: 9, needsCode: true },
  gap: { type: 'gap', index: 9, after: 4 },
} satisfies Record<string, ObjectName>

const keys = Object.entries(names).map(([name, value]): Sample => ({
  name: `key of a ${name}`,
  value,
  encode: () => Buffer.from(keyOf(lineage, value)),
  decode: (bytes) => parseKey(lineage, Buffer.from(bytes).toString()),
}))

const segmentKey = keyOf(lineage, names.segment)
const segment = {
  after: { index: 9, link: 'ffeeddcc44556677' },
  entries: [
    { index: 10, time: 1_798_804_801_000, check: undefined, bytes: Uint8Array.of(1, 2) },
    { index: 12, time: 1_798_804_802_000, check: { commands: 5, stamp: 2 ** 33 }, bytes: Uint8Array.of(3) },
  ],
}

const snapshotKey = keyOf(lineage, names.snapshot)
const snapshot = {
  header: { cluster: 'c0ffee', kind: 'sqlite', version: 1, migrations: ['CREATE TABLE t (a)'] },
  state: Uint8Array.of(4, 5, 6),
}

const libraries = [
  { library: 'SQLite 3.50.4', runtime: 'Node.js 24.12.0' },
  { library: 'SQLite 3.53.0', runtime: 'Node.js 26.10.0' },
]

function snapshotSample(name: string, header: SnapshotHeader): Sample {
  return {
    name,
    value: { ...snapshot, header },
    encode: () => seal(snapshotKey, encodeSnapshotHeader(header), snapshot.state),
    decode: (bytes) => {
      const object = unseal(snapshotKey, bytes)
      return { header: decodeSnapshotHeader(object.header), state: object.content }
    },
  }
}

function latestSample(name: string, value: Latest): Sample {
  const key = latestKeyOf(lineage)
  return { name, value, encode: () => encodeLatest(key, value), decode: (bytes) => decodeLatest(key, bytes) }
}

const objects: Sample[] = [
  {
    name: 'segment',
    value: segment,
    encode: () => encodeSegment(segmentKey, segment),
    decode: (bytes) => decodeSegment(segmentKey, bytes),
  },
  snapshotSample('snapshot', snapshot.header),
  snapshotSample('snapshot with libraries', { ...snapshot.header, libraries }),
  latestSample('latest', position),
  latestSample('latest with the oldest snapshot', { ...position, oldestSnapshot: 3 }),
  { name: 'gap', value: names.gap, encode: () => encodeGap(keyOf(lineage, names.gap)) },
]

const parentRecord = { lineage, parent: '20261231T120000Z-ba9876543210', index: 7 }
const parentKey: Sample = {
  name: 'key of a parent',
  value: parentRecord,
  encode: () => Buffer.from(parentKeyOf(parentRecord)),
  decode: (bytes) => parseParentKey(Buffer.from(bytes).toString()),
}

const place = '0123456789abcdef'
const placeMessage = { wantsResponse: true, places: [place] }
const leaseSamples: Sample[] = [
  {
    name: 'key of a branch',
    value: parentRecord,
    encode: () => Buffer.from(parentKeyOf(parentRecord, 'branches')),
    decode: (bytes) => parseParentKey(Buffer.from(bytes).toString(), 'branches'),
  },
  { name: 'key of a lease', value: place, encode: () => Buffer.from(leaseKeyOf(lineage, place)) },
  { name: 'key of a keep', value: 60_000, encode: () => Buffer.from(keepKeyOf(lineage, 60_000)) },
  { name: 'places', value: placeMessage, encode: () => encodePlaceMessage(placeMessage), decode: decodePlaceMessage },
]

export const formats: readonly Format[] = [
  {
    name: 'archive',
    version: archiveVersion,
    isExtensible: true,
    samples: [...keys, ...objects, parentKey, ...leaseSamples],
  },
]
