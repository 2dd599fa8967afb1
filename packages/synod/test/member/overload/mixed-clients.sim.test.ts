import { expect, test } from 'vitest'
import { failuresIn, LoadedCluster, narrowLinks } from '../../fixtures/member/loaded-cluster.ts'

// Impatient writers overload a member, and cancel without having announced a deadline. The member must still spend its
// capacity on writes that succeed, and must not refuse a patient client. `measureGoodput` runs the impatient writers
// for 16 seconds, with retries. All times are simulated, in milliseconds.

/** The number of writes of 20 KB that a narrow link carries per second: 4 Mbit/s are 500,000 bytes per second. */
const linkCapacity = 25
const impatientLoad = { bytes: 20_000, timeout: 2000, hidesTimeout: true, perSecond: 2 * linkCapacity }
/** Small writes during those 16 seconds, whose callers wait forever. */
const patientLoad = { bytes: 20, count: 80, interval: 200 }

test('an impatient connection that keeps its order is limited, and a patient one is not', () => {
  const loaded = new LoadedCluster('raft', narrowLinks)
  const patient = loaded.writeMany(loaded.leader, { ...patientLoad, connection: {} })

  const goodput = loaded.measureGoodput([loaded.leader], { ...impatientLoad, connection: {} })
  loaded.cluster.run(10_000)

  expect(goodput).toBeGreaterThan(0.8 * linkCapacity)
  expect(patient).toHaveLength(patientLoad.count)
  expect(failuresIn(patient)).toEqual([])
})

test.for([500, 5000])('writers that leave after %i ms and retry on new connections are served', (timeout) => {
  const loaded = new LoadedCluster('raft', narrowLinks)
  const patient = loaded.writeMany(loaded.leader, { ...patientLoad, mayBeOvertaken: true })

  const goodput = loaded.measureGoodput([loaded.leader], { ...impatientLoad, timeout, mayBeOvertaken: true })
  loaded.cluster.run(20_000)

  expect(goodput).toBeGreaterThan(0.8 * linkCapacity)
  expect(patient).toHaveLength(patientLoad.count)
  expect(failuresIn(patient)).toEqual([])
})

test('writes that may not be overtaken keep their order while others are deferred', () => {
  const loaded = new LoadedCluster('raft', narrowLinks)
  const connection = {}
  const numbers = Array.from({ length: 800 }, (_, i) => i)
  const applied: number[] = []
  for (const i of numbers) loaded.write(loaded.leader, { delay: 20 * i, bytes: 20, connection }, () => applied.push(i))

  loaded.measureGoodput([loaded.leader], { ...impatientLoad, mayBeOvertaken: true })
  loaded.cluster.run(10_000)

  expect(applied).toEqual(numbers)
})

test('a deferral does not count toward the request timeout', () => {
  // The impatient writers leave shortly before the request timeout of 7 seconds, so a deferral ends at about that time.
  const loaded = new LoadedCluster('raft', narrowLinks)
  const load = { ...impatientLoad, timeout: 6990, mayBeOvertaken: true }
  const patient = loaded.writeMany(loaded.leader, { ...patientLoad, mayBeOvertaken: true })

  loaded.measureGoodput([loaded.leader], load)
  loaded.cluster.run(20_000)

  expect(patient).toHaveLength(patientLoad.count)
  expect(failuresIn(patient)).toEqual([])
})
