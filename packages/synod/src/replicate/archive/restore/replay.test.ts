import { expect, test } from 'vitest'
import { listAt, listMachine, startTime, WrittenLineage } from '../../../../test/fixtures/replicate/written-lineage.ts'
import { versioned } from '../../../machine/plain/versioned.ts'
import { parseZonedTime, type Target } from './points.ts'
import { replayArchive } from './replay.ts'
import { surveyLineage } from './survey.ts'
import { shortfallOf, verifyLineage } from './verify.ts'
import { restoreWarnings } from './warnings.ts'

// Goal: a restore returns exactly the state that was asked for, or names the nearest points that it can reach.
// Method: lineages in memory, in which the entry at index N has the time 00:00:N.

const machineFor = (): typeof listMachine => listMachine

function atSecond(second: number): Target {
  return { time: startTime + second * 1000 }
}

async function restored({ store, name }: WrittenLineage, until?: Target): Promise<unknown> {
  const { machine } = await replayArchive(await surveyLineage(store, name, {}), until, { store, machineFor })
  return machine.state.storage.state
}

async function problemsOf({ store, name }: WrittenLineage): Promise<readonly string[]> {
  const { problems } = await verifyLineage(await surveyLineage(store, name, {}), { store, machineFor })
  return problems
}

/** Has the ranges 3 to 12 and 20 to 23, and an intended gap between them. */
function twoRanges() {
  const lineage = new WrittenLineage()
  const keys = {
    snapshot3: lineage.snapshot(3),
    log6: lineage.segment(3, 6),
    snapshot8: lineage.snapshot(8),
    log9: lineage.segment(5, 9),
    log12: lineage.segment(9, 12),
    gap: lineage.gap(12, 20),
    snapshot20: lineage.snapshot(20),
    log23: lineage.segment(20, 23),
    latest: lineage.latest(23),
  }
  return { lineage, keys, objects: lineage.store.objects }
}

/** Verifies the lineage from a listing that was made before `change`. */
async function verifiedDuring({ store, name }: WrittenLineage, change: () => void) {
  const survey = await surveyLineage(store, name, {})
  change()

  const { problems } = await verifyLineage(survey, { store, machineFor })
  return { problems, ranges: survey.ranges.map(({ from, to }) => [from.index, to.index]) }
}

const damages = {
  truncated: (bytes: Uint8Array) => bytes.subarray(0, -1),
  altered: (bytes: Uint8Array) => bytes.map((byte, at) => (at === bytes.length - 40 ? byte ^ 1 : byte)),
}

function damage(objects: Map<string, Uint8Array>, key: string, how: keyof typeof damages = 'altered'): void {
  objects.set(key, damages[how](objects.get(key) as Uint8Array))
}

test('every index and every time within a range is restored exactly', async () => {
  const { lineage } = twoRanges()

  for (const index of [3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 20, 21, 22, 23]) {
    expect(await restored(lineage, { index })).toEqual(listAt(index))
    expect(await restored(lineage, atSecond(index))).toEqual(listAt(index))
  }
  expect(await restored(lineage, atSecond(6.999))).toEqual(listAt(6))
  expect(await restored(lineage)).toEqual(listAt(23))
  expect(await problemsOf(lineage)).toEqual([])
})

test.each([
  [2.999, /before its beginning.*first point that can be restored is 2027-01-02T00:00:03.000Z \(index 3\)$/],
  [12.001, /in a gap.*nearest points that can be restored are \S+ \(index 12\) and \S+ \(index 20\)$/],
  [23.001, /after its end.*last point that can be restored is \S+ \(index 23\)$/],
])('second %d is outside the ranges, and the error names the nearest points', async (second, message) => {
  await expect(restored(twoRanges().lineage, atSecond(second))).rejects.toThrow(message)
})

test.each(['truncated', 'altered'] as const)('a segment that is %s ends the range before it', async (how) => {
  const { lineage, keys, objects } = twoRanges()
  damage(objects, keys.log23, how)

  await expect(restored(lineage)).rejects.toThrow(/is truncated or altered.*last point.*\(index 20\)$/)
  expect(await restored(lineage, atSecond(20))).toEqual(listAt(20))
  expect(await problemsOf(lineage)).toEqual([expect.stringContaining(keys.log23)])
})

test('a missing segment is told from an intended gap', async () => {
  const { lineage, keys, objects } = twoRanges()
  objects.delete(keys.log12)

  await expect(restored(lineage, { index: 11 })).rejects.toThrow(/log from index 10 is missing.*\(index 9\) and/)
  expect(await problemsOf(lineage)).toEqual(['the log from index 10 is missing'])
})

test.each([
  ['log23', 20],
  ['snapshot20', 12],
] as const)('without the object %s, the newest state is not replaced by an older one', async (lost, index) => {
  const { lineage, keys, objects } = twoRanges()
  objects.delete(keys[lost])

  await expect(restored(lineage)).rejects.toMatchObject({ name: 'Unreachable', before: { index } })
  expect(await problemsOf(lineage)).toEqual([expect.stringMatching(/reaches \S+ \(index 23\), but .* is missing/)])
})

test('a damaged record of the end prevents only a restore of the end', async () => {
  const { lineage, keys, objects } = twoRanges()
  damage(objects, keys.latest)

  await expect(restored(lineage)).rejects.toThrow('it is unknown where the lineage ends')
  expect(await restored(lineage, { index: 23 })).toEqual(listAt(23))
})

test('a log that still awaits its snapshot is no damage', async () => {
  const { lineage } = twoRanges()
  lineage.gap(23, 30)
  lineage.segment(30, 32)

  expect(await restored(lineage)).toEqual(listAt(23))
  expect(await problemsOf(lineage)).toEqual([])
  expect((await surveyLineage(lineage.store, lineage.name, {})).unreachableEnd).toContain('(index 32)')
})

test('a damaged snapshot is replaced by an earlier one and the log', async () => {
  const { lineage, keys, objects } = twoRanges()
  damage(objects, keys.snapshot8)

  expect(await restored(lineage, { index: 12 })).toEqual(listAt(12))
  expect(await problemsOf(lineage)).toEqual([expect.stringContaining(keys.snapshot8)])
})

test('a verification reads the segments that no restore needs', async () => {
  const { lineage, objects } = twoRanges()
  const repeated = lineage.segment(10, 11)
  damage(objects, repeated)

  expect(await problemsOf(lineage)).toEqual([expect.stringContaining(repeated)])
})

test("a replay stops where its state differs from the cluster's", async () => {
  const lineage = new WrittenLineage()
  lineage.snapshot(3)
  lineage.segment(3, 8, (entry) => (entry.index === 6 ? { ...entry, check: { commands: 5, stamp: 99 } } : entry))

  await expect(restored(lineage)).rejects.toThrow(/index 6 cannot be replayed.*last point.*\(index 5\)$/)
  expect(await problemsOf(lineage)).toEqual([expect.stringContaining('index 6 cannot be replayed')])
})

test('a replay stops at an entry that throws', async () => {
  const { store, name } = twoRanges().lineage
  const throwing = versioned({
    version: 1,
    initial: (): number[] => [],
    apply(list: readonly number[], item: number) {
      if (item === 22) throw new Error('no such function')
      return [...list, item]
    },
  })

  const replay = replayArchive(await surveyLineage(store, name, {}), undefined, { store, machineFor: () => throwing })

  await expect(replay.then(({ point }) => point)).rejects.toThrow(/no such function.*\(index 21\)$/)
})

test.each([
  '2027-01-02T13:05:00Z',
  '2027-01-02T13:05Z',
  '2027-01-02 13:05:00 UTC',
  '2027-01-02T14:05:00.0009+01:00',
  '2027-01-02 18:35+0530',
  '2027-01-02 08:05:00-05',
])('the time %s is accepted', (text) => {
  expect(parseZonedTime(text, '--time')).toBe(Date.UTC(2027, 0, 2, 13, 5))
})

test.each([
  ['2027-01-02T13:05:00', 'has no time zone'],
  ['2027-01-02', 'is not a date and time'],
  ['1798895100', 'is not a date and time'],
  ['2027-02-30T13:05Z', 'is not a valid'],
  ['2027-01-02T25:05Z', 'is not a valid'],
  ['2027-01-02T13:05+25:00', 'is not a valid'],
])('the time %s is refused', (text, message) => {
  expect(() => parseZonedTime(text, '--time')).toThrow(message)
})

test('verification leaves out what retention deletes meanwhile', async () => {
  const { lineage, keys, objects } = twoRanges()

  const result = await verifiedDuring(lineage, () => {
    lineage.gap(0, 8)
    objects.delete(keys.snapshot3)
    objects.delete(keys.log6)
  })

  expect(result.problems).toEqual([])
  expect(result.ranges).toEqual([
    [8, 12],
    [20, 23],
  ])
})

test.each(['snapshot8', 'log12'] as const)('verification reports %s, which retention has kept', async (lost) => {
  const { lineage, keys, objects } = twoRanges()

  const { problems } = await verifiedDuring(lineage, () => {
    lineage.gap(0, 8)
    objects.delete(keys[lost])
  })

  expect(problems).toEqual([`the archive's object ${keys[lost]} is missing`])
})

test('verification fails if everything that it has listed expires', async () => {
  const { lineage, objects } = twoRanges()

  const { problems } = await verifiedDuring(lineage, () => {
    objects.clear()
    lineage.snapshot(30)
    lineage.gap(0, 30)
  })

  expect(problems).toEqual([expect.stringContaining('expired during the verification')])
})

/** The log up to index 6 is common. Then a copy has uploaded another entry 7, and its log up to `copyEnd`. */
function forkedAt6(copyEnd: number): WrittenLineage {
  const original = new WrittenLineage()
  original.snapshot(3)
  original.segment(3, 6)
  original.segment(6, 9)

  const copy = new WrittenLineage(original.store)
  copy.writeAt(7)
  copy.segment(6, copyEnd)
  return original
}

test.each([8, 9, 12])('a restore names the fork if a copy has written up to index %i', async (copyEnd) => {
  const lineage = forkedAt6(copyEnd)
  const namesFork = /two clusters have written to the lineage after index 6.*last point.*\(index 6\)$/

  await expect(restored(lineage)).rejects.toThrow(namesFork)
  await expect(restored(lineage, { index: 8 })).rejects.toThrow(namesFork)
  expect(await restored(lineage, { index: 6 })).toEqual(listAt(6))
  expect(await problemsOf(lineage)).toEqual([expect.stringContaining('two clusters')])
})

test('a snapshot after a fork is restored only if it is asked for, and with a warning', async () => {
  const lineage = forkedAt6(8)
  lineage.snapshot(9)

  await expect(restored(lineage)).rejects.toThrow(/two clusters.*\(index 6\) and .*\(index 9\)$/)
  expect(await restored(lineage, { index: 9 })).toEqual(listAt(9))

  const survey = await surveyLineage(lineage.store, lineage.name, {})
  const warnings = restoreWarnings(survey, { index: 9 }, { index: 9, time: startTime })
  expect(warnings).toEqual([expect.stringContaining('the right cluster')])
})

test('verification reports a missing oldest snapshot, unless it has expired', async () => {
  const { lineage, keys, objects } = twoRanges()
  lineage.latest(23, 3)

  objects.delete(keys.snapshot3)
  expect(await problemsOf(lineage)).toEqual([expect.stringContaining('the snapshot at index 3 is missing')])

  const gap = lineage.gap(0, 8)
  expect(await problemsOf(lineage)).toEqual([])

  // A full store refuses the gap.
  objects.delete(gap)
  objects.delete(keys.log6)
  expect(await problemsOf(lineage)).toEqual([])
})

test('a lineage in use falls short without its last snapshot, without `latest`, or without a recent write', async () => {
  const lineage = new WrittenLineage()
  const { store, name } = lineage
  const shortfall = async (sinceSecond: number): Promise<string | undefined> =>
    shortfallOf(store, await surveyLineage(store, name, {}), startTime + sinceSecond * 1000, {})
  lineage.snapshot(2)
  lineage.segment(2, 6)

  expect(await shortfall(0)).toContain('latest is missing')

  lineage.latest(6)
  expect(await shortfall(6)).toBeUndefined()
  expect(await shortfall(7)).toContain('too old')

  lineage.gap(6, 10)
  lineage.segment(10, 12)
  expect(await shortfall(0)).toContain('has not uploaded the snapshot')
})
