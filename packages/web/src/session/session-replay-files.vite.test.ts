import { present } from 'synod/internal/core'
import { drawPlan, readArtefact, simulate, writeArtefact } from 'synod/internal/simulator'
import { ownSubjects } from 'synod/internal/lab'
import { raftSubject } from 'synod/internal/lab/raft'
import { expect, test } from 'vitest'
import { openFiveMemberRaft, openRun, press, readReplayFile } from '../../test/fixtures/session/student.ts'
import { storyText } from '../recording/recording.ts'
import { quorumStatusAt } from '../recording/quorum-status.ts'

// The playground saves a run as a replay file (`save`), and opens one (`openArtefact`), in the simulator's format. Two
// runs are identical if they have the same `trace`, which is a hash of their events. `notice` is the page's error
// message, and `press` performs a student's action on a member at a simulated time.

test('a saved run is a replay file that the simulator accepts', async () => {
  const page = await openRun('#s=cut-in-two&t=0')
  await press(page, 1500, 'crash', 'e')
  await page.player.goTo(2200)

  const { plan, trace } = readArtefact(await page.session.save())
  expect(simulate(raftSubject, plan).trace.hash).toBe(trace)

  await page.session.openArtefact(await page.session.save())
  expect(page.session.notice).toBe('')
  expect(page.session.player?.at).toBe(2200)
})

interface SavedRun {
  readonly protocol: string
  readonly trace: string
  readonly text: string
}

/** Simulates two seconds of a random plan for one of Synod's protocols, and writes its replay file. */
function saveRandomRun({ subject }: (typeof ownSubjects)[number]): SavedRun {
  const seed = 3
  // A small cluster with a light load shows a difference in the trace as well as a large one.
  const nodes = Math.min(...subject.sizes.filter((size) => size >= 3))
  // `errands` are admin operations, and `patience: 0` ends the run without waiting for the cluster to recover.
  const drawn = drawPlan(subject, seed, { nodes, load: 5, without: ['errands'] })
  const duration = 2000
  const isSoon = ({ at }: { readonly at: number }): boolean => at < duration
  const faults = drawn.faults.filter(isSoon)
  const operations = drawn.operations.filter(isSoon)
  const plan = { ...drawn, faults, operations, duration, patience: 0 }

  const { trace, violation } = simulate(subject, plan)
  return { protocol: subject.name, trace: trace.hash, text: writeArtefact({ plan, violation, trace: trace.hash }) }
}

test("each protocol's run has the same trace in the simulator, on the page and from a link", async () => {
  const { session } = await openFiveMemberRaft()

  for (const entry of ownSubjects) {
    const { protocol, trace, text } = saveRandomRun(entry)

    await session.openArtefact(text)
    expect(session.notice, protocol).toBe('')
    expect(session.player?.record.trace, protocol).toBe(trace)

    const linked = await openRun(await session.link())
    await linked.player.record.finish()
    expect(linked.player.record.trace, protocol).toBe(trace)
  }
})

test('a replay file opens at its violation, and can be changed before it', async () => {
  const { session } = await openFiveMemberRaft()

  await session.openArtefact(readReplayFile('two-liars.json'))

  const player = present(session.player, 'the file is shown')
  const { violation, story } = player.record
  expect(violation?.invariant).toBe('one value is proposed a round')
  expect(player.at).toBe(violation?.at)
  expect(storyText(player.record).at(-1)).toBe('Both values are proposed in round 1')
  expect(story.at(-1)?.at).toBe(player.at)
  expect(session.notice).toBe('')
  expect(player.isPlaying).toBe(false)

  // A move before the violation changes the rest of the run.
  await press({ session, player }, 700, 'crash', 'a')
  expect(player.record.violation).toBe(undefined)
})

test('an invalid file leaves the page as it was', async () => {
  const { session, player } = await openFiveMemberRaft()

  await expect(session.openArtefact('{}')).rejects.toThrow('run.json cannot be replayed: ')

  const withUnknownProtocol = JSON.parse(await session.save()) as { plan: { protocol: string } }
  withUnknownProtocol.plan.protocol = 'own'
  await expect(session.openArtefact(JSON.stringify(withUnknownProtocol))).rejects.toThrow(
    'run.json is a run of "own", which is not a built-in protocol',
  )

  const crashOfUnknownMember = '{"type":"crash","node":"z","at":1,"for":1}'
  const damaged = (await session.save()).replace('"faults":[]', `"faults":[${crashOfUnknownMember}]`)
  await expect(session.openArtefact(damaged)).rejects.toThrow('run.json: plan.faults[0].node')

  expect(session.player).toBe(player)
})

test('a saved run ends with the faults that were active', async () => {
  const page = await openFiveMemberRaft()
  await press(page, 100, 'crash', 'a')
  await press(page, 200, 'cut', 'b')

  await page.session.openArtefact(await page.session.save())
  const { record, at } = present(page.session.player, 'the file is shown')

  expect(storyText(record).at(-1)).toBe('The network is cut between b and the others')
  // Without a and b, three members can work together.
  expect(quorumStatusAt(record, at)?.together).toBe(3)
})
