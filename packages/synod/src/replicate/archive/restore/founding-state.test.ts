import { setImmediate as nextTick } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { listAt, listMachine, startTime, WrittenLineage } from '../../../../test/fixtures/replicate/written-lineage.ts'
import { MemoryStore } from '../../../../../../verify/campaigns/replicate/archive/memory-store.ts'
import { readFamily, withData } from './family.ts'
import { checkSeparate, lineageToRestore, restoreTogether } from './founding-state.ts'
import { readRestoreOption } from './option.ts'
import { surveyLineage } from './survey.ts'

// Goal: the members of a new cluster start from one state of the archive, and never from an outdated one.
// Method: the members a and b share a store in memory. The entry at index N has the time 00:00:N.

async function choice(store: MemoryStore, option: unknown): Promise<string | undefined> {
  const chosen = await lineageToRestore(store, await readFamily(store, {}), readRestoreOption(option), {})
  return chosen?.name
}

interface Attempt {
  readonly option?: unknown
  readonly crashes?: boolean
  /** The new cluster's archive, if it restores another one. */
  readonly own?: MemoryStore
}

/** Returns the member's state. With `crashes`, it throws instead of waiting for the other member. */
async function restore(
  { store, name }: WrittenLineage,
  self: string,
  { option = true, crashes = false, own = store }: Attempt = {},
): Promise<unknown> {
  const waitFor = async (): Promise<void> => (crashes ? Promise.reject(new Error('crashed')) : nextTick())
  const founder = {
    self,
    members: ['a', 'b'],
    store: own,
    lineages: withData(await readFamily(own, {})).map((lineage) => lineage.name),
    now: () => startTime,
    waitFor,
  }
  const request = readRestoreOption(option) ?? expect.unreachable()

  const survey = await surveyLineage(store, name, {})
  const { machine } = await restoreTogether(survey, request, founder, { store, machineFor: () => listMachine })
  return machine.state.storage.state
}

function lineageUpTo6(store?: MemoryStore, number?: number): WrittenLineage {
  const lineage = new WrittenLineage(store, number)
  lineage.snapshot(2)
  lineage.segment(2, 6)
  return lineage
}

test('an empty archive lets a cluster begin, unless the option expects data', async () => {
  const store = new MemoryStore()

  expect(await choice(store, undefined)).toBeUndefined()
  expect(await choice(store, true)).toBeUndefined()
  await expect(choice(store, { time: new Date() })).rejects.toThrow('is empty')
})

test('an archive with data needs the option, and both it and the advice follow the only living lineage', async () => {
  const first = lineageUpTo6()
  const { store } = first

  await expect(choice(store, undefined)).rejects.toThrow(`restore: { lineage: '${first.name}' }`)
  expect(await choice(store, true)).toBe(first.name)

  const second = lineageUpTo6(store, 1)
  second.continues(first, 6)
  await expect(choice(store, false)).rejects.toThrow(`restore: { lineage: '${second.name}' }`)
  expect(await choice(store, true)).toBe(second.name)
  expect(await choice(store, { lineage: first.name })).toBe(first.name)
})

test('of several living lineages, none is restored or advised', async () => {
  const first = lineageUpTo6()
  const second = lineageUpTo6(first.store, 1)
  const choices = [first, second].map(({ name }) => `${name} (last written at 2027-01-02T00:00:06.000Z)`).join(', ')

  await expect(choice(first.store, true)).rejects.toThrow(choices)
  await expect(choice(first.store, undefined)).rejects.toThrow(`${choices}. To restore one`)
})

test('a lineage that has gone on after a rehearsal is restored to its new end', async () => {
  const production = lineageUpTo6()
  const option = { lineage: production.name }
  await Promise.all([restore(production, 'a', { option }), restore(production, 'b', { option })])
  lineageUpTo6(production.store, 1).continues(production, 6)

  production.segment(6, 9)
  production.writeAt(10)
  production.segment(9, 10)

  expect(await choice(production.store, option)).toBe(production.name)
  const states = await Promise.all([restore(production, 'a', { option }), restore(production, 'b', { option })])
  expect(states).toEqual([listAt(9), listAt(9)])
})

test('an option that has stayed in the configuration does not undo the writes since its restore', async () => {
  const first = lineageUpTo6()
  const option = { lineage: first.name }
  await Promise.all([restore(first, 'a', { option }), restore(first, 'b', { option })])

  // Until the restored cluster has uploaded something, the restore may be repeated.
  expect(await choice(first.store, option)).toBe(first.name)

  const second = lineageUpTo6(first.store, 1)
  second.continues(first, 6)
  await expect(choice(first.store, option)).rejects.toThrow(`restore: { lineage: '${second.name}' }`)
  expect(await choice(first.store, { ...option, time: '2027-01-02T00:00:04Z' })).toBe(first.name)
})

test('a late upload does not make a forgotten option current again', async () => {
  const first = lineageUpTo6()
  const option = { lineage: first.name }
  await Promise.all([restore(first, 'a', { option }), restore(first, 'b', { option })])
  const second = lineageUpTo6(first.store, 1)
  second.continues(first, 6)

  first.writeAt(7)
  first.segment(6, 7)
  second.segment(6, 20)

  await expect(choice(first.store, option)).rejects.toThrow('is out of date')
})

test('an upload between the listings of two members is restored by both', async () => {
  const lineage = lineageUpTo6()
  const a = restore(lineage, 'a')
  const hasProposal = (): boolean => [...lineage.store.objects.keys()].some((key) => key.includes('/restores/'))
  while (!hasProposal()) await Promise.race([a, nextTick()])

  lineage.segment(6, 9)

  expect(await Promise.all([a, restore(lineage, 'b')])).toEqual([listAt(9), listAt(9)])
})

test('a member that restarts after the other has finished restores the same state, despite a late upload', async () => {
  const lineage = lineageUpTo6()
  await expect(restore(lineage, 'a', { crashes: true })).rejects.toThrow('crashed')
  expect(await restore(lineage, 'b')).toEqual(listAt(6))

  lineage.segment(6, 9)

  expect(await restore(lineage, 'a')).toEqual(listAt(6))
})

test('an abandoned restore does not count once the old cluster has gone on', async () => {
  const lineage = lineageUpTo6()
  await Promise.all([restore(lineage, 'a'), restore(lineage, 'b')])

  lineage.segment(6, 70)

  expect(await Promise.all([restore(lineage, 'a'), restore(lineage, 'b')])).toEqual([listAt(70), listAt(70)])
})

test('members agree on a state of another archive, although its cluster writes on for minutes', async () => {
  const production = lineageUpTo6()
  const attempt = { option: { from: 'file:///production' }, own: new MemoryStore(), crashes: true }
  await expect(restore(production, 'a', attempt)).rejects.toThrow('crashed')

  production.segment(6, 200)

  expect(await restore(production, 'b', attempt)).toEqual(listAt(200))
  expect(await restore(production, 'a', attempt)).toEqual(listAt(200))
  expect(await readFamily(attempt.own, {})).toEqual([])
})

test.each([
  [{ from: '/mnt/archive' }, 'archive.restore.from: '],
  ['yes', 'must be true, false, or an object'],
  [new Date(), 'must be true, false, or an object'],
  [{ until: '2027-01-02T00:00:04Z' }, 'until'],
  [{ time: '2027-01-02T00:00:04' }, 'has no time zone'],
  [{ time: new Date(NaN) }, 'must be a valid Date'],
  [{ lineage: 'newest' }, 'is not the name of a lineage'],
])('the option %j is refused', (option, message) => {
  expect(() => readRestoreOption(option)).toThrow(message)
})

test('a copy is refused if its own archive is its source', () => {
  const production = { url: 's3://bucket/shop' }

  expect(() => checkSeparate(production, { url: 's3://bucket/shop/' })).toThrow('give the copy its own `archive.url`')
  expect(() => checkSeparate({ url: 's3://bucket/shop-staging' }, production)).not.toThrow()
})
