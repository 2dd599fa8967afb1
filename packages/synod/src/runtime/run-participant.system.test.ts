import { expect, test } from 'vitest'
import { BenOr, benOrCodec, defaultBenOrOptions } from '../protocols/ben-or/index.ts'
import { ChandraToueg, chandraTouegCodec } from '../protocols/chandra-toueg/index.ts'
import { HeartbeatDetector, type HeartbeatState } from '../protocols/failure-detectors/index.ts'
import { defaultPaxosOptions, Paxos, paxosCodec } from '../protocols/paxos/index.ts'
import { jsonCommand } from '../simulator/index.ts'
import { prepareGroup } from '../../test/fixtures/runtime/deciding-group.ts'

// The single-decision protocols decide on real disks and sockets, keep their decisions across a restart, and refuse a
// wiped disk. Each group has the participants a, b and c, in this process. `decide` starts all three, lets each make a
// proposal, and returns the distinct values that they decide.

async function preparePaxos() {
  return prepareGroup({ make: (env, nodes) => new Paxos(env, nodes, defaultPaxosOptions), codec: paxosCodec })
}

test('Paxos decides one value, and a participant that is started again still knows it', async () => {
  const paxos = await preparePaxos()
  const chosen = await paxos.decide((protocol, i) => protocol.propose(jsonCommand(i)))
  expect(chosen).toHaveLength(1)

  await paxos.stop('a')
  await paxos.start('a')
  expect(paxos.decisions.get('a')).toEqual(chosen)
})

test('Ben-Or decides one bit', async () => {
  // `f` is the number of crashes to tolerate.
  const options = { ...defaultBenOrOptions, f: 1 }
  const benOr = await prepareGroup({ make: (env, nodes) => new BenOr(env, nodes, options), codec: benOrCodec })

  const chosen = await benOr.decide((protocol, i) => protocol.propose(i === 0 ? 0 : 1))

  expect(chosen).toHaveLength(1)
})

test('Chandra-Toueg decides one value', async () => {
  const detectorOptions = { intervalMin: 20, intervalMax: 40, timeout: 200, growth: 10, grace: 1 }
  const consensus = await prepareGroup({
    make: (env, nodes) =>
      new ChandraToueg(env, nodes, {
        againMin: 50,
        againMax: 100,
        // `place().output` is where the consensus protocol keeps its failure detector's state.
        detector: (inner, all, place) =>
          new HeartbeatDetector(inner, all, detectorOptions, () => place().output as HeartbeatState),
      }),
    codec: chandraTouegCodec,
  })

  const chosen = await consensus.decide((protocol, i) => protocol.propose(jsonCommand(i)))

  expect(chosen).toHaveLength(1)
})

test('a participant whose disk was wiped cannot rejoin', async () => {
  const paxos = await preparePaxos()
  await paxos.decide((protocol, i) => protocol.propose(jsonCommand(i)))

  await paxos.stop('c')
  paxos.removeDirectory('c')
  const halted = Promise.withResolvers<unknown>()
  const wiped = await paxos.start('c', { onHalt: halted.resolve })

  expect(await halted.promise).toMatchObject({ code: 'lost-disk' })
  // `call` returns undefined for a participant that is not running.
  expect(wiped.call(() => 'it runs')).toBe(undefined)
  expect(paxos.decisions.get('c')).toEqual([])
})

test('a directory keeps its group, and is not shared', async () => {
  const paxos = await preparePaxos()
  const alone = await paxos.start('a')
  // The participant has its directory, but does not run until the others have admitted it.
  expect(alone.call(() => 'it runs')).toBe(undefined)

  // A second participant cannot use the same directory.
  await expect(paxos.start('a')).rejects.toMatchObject({ detail: { code: 'locked' } })

  // The directory was created for the group "test".
  await paxos.stop('a')
  await expect(paxos.start('a', { group: 'another' })).rejects.toMatchObject({ halt: { code: 'incompatible' } })
})

test('without TLS, an address that other machines could reach is refused', async () => {
  const paxos = await preparePaxos()

  await expect(paxos.start('a', { members: { a: '192.0.2.1:7001' } })).rejects.toThrow('not a loopback address')
})
