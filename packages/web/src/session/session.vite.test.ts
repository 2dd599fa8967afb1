import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { present } from 'synod/internal/core'
import { drawPlan, readArtefact, simulate, writeArtefact } from 'synod/internal/simulator'
import { ownSubjects } from 'synod/internal/lab'
import { raftSubject } from 'synod/internal/lab/raft'
import { expect, test } from 'vitest'
import { sides } from '../recording/faults.ts'
import type { Message } from '../recording/message.ts'
import { plain } from '../recording/phrase.ts'
import { inFlight, lookAt, looksAt, storyText } from '../recording/recording.ts'
import { isReconfiguringAt, quorumStatusAt, quorumStatusText } from '../recording/quorum-status.ts'
import { rulesOff } from '../recording/rule-switch.ts'
import { latest } from '../recording/sorted.ts'
import { statusText } from '../view/status-text.ts'
import { actions, delay, drop, memberEdit, toggleRule } from './actions.ts'
import { objectionTo } from './challenge.ts'
import { inSlices } from './slices.ts'
import type { Player } from './player.ts'
import { Session } from './session.ts'

// Uses the playground as a student would, without a browser: opens a URL fragment, moves in time, and acts on members.
// `#s=NAME&t=MS` opens the run of a lesson in `scenarios/` for free play, at that simulated time. The checks read the
// run's record: the members' visible states (looks), its messages, and the sentences that describe it (the story).
//
// A _move_ is an action of the student, such as crashing a member. It drops whatever the lesson had planned for later.
// The actions `crash`, `freeze` and `cut` are toggles: a second `crash` restarts a member, and a second `cut` moves it
// back to the other side of the partition. A _challenge_ asks the student to reach a goal with certain moves.
//
// `&run=broken` selects a lesson's variant in which a rule of the protocol is off. Some runs are _paths_, which the
// model checker has found. Their time is counted in steps instead of milliseconds.
//
// Most tests use the lesson `a-leader-is-lost`: Raft with the members a to e, in which a leads term 1 by 665 ms and
// later crashes.

const noFile = (): Promise<string> => Promise.reject(new Error('no file was served'))

interface Page {
  readonly session: Session
  readonly player: Player
}

async function openRun(hash = '#s=a-leader-is-lost&t=0'): Promise<Page> {
  const session = new Session()
  await session.open(hash, noFile)
  if (session.player === undefined) throw new Error(`no run is shown: ${session.notice}`)
  return { session, player: session.player }
}

/** Goes to the time `at`, and presses the button of an action, such as `crash`, for a member. */
async function press({ session, player }: Page, at: number, name: string, member: string): Promise<void> {
  await player.goTo(at)
  const action = present(
    actions.find((each) => each.name === name),
    'the action exists',
  )
  const edit = memberEdit(player, action, member)
  if (edit !== undefined) await session.edit(edit)
}

test('a dropped message never arrives, and a delayed one arrives later', async () => {
  // At 625 ms, a's requests for votes are in flight.
  const { session, player } = await openRun('#s=a-leader-is-lost&t=625')
  const request = (member: string): Message =>
    present(
      player.record.messages.find(({ to, text }) => to === member && text.startsWith('RequestVote')),
      'it was sent',
    )

  expect(inFlight(player.record, 625)).toContain(request('b'))
  expect(request('b').fields).toEqual({ term: 1, lastLogIndex: 0, lastLogTerm: 0 })
  const { arrives = 0 } = request('c')

  await session.edit(drop(player, request('b')))
  await session.edit(delay(player, request('c')))

  expect(request('b').arrives).toBe(undefined)
  // The student's delay adds ten times the usual latency.
  expect(request('c').arrives).toBeCloseTo(arrives + 10 * player.record.typicalLatency)

  await player.goTo(800)
  expect(storyText(player.record)).toContain('a leads term 1, with the votes of a, d and e')
})

test('a Dolev-Strong path from the model checker is shown in rounds', async () => {
  const { record } = (await openRun('#s=one-round-too-few&t=4')).player

  expect(record.lens.picture).toBe('rounds')
  expect(record.messages.filter(({ from, to }) => from !== to)).toMatchObject([
    { from: 'a', to: 'd', said: { round: 1, value: '1', chain: ['a'] } },
  ])

  expect(['b', 'd'].map((id) => lookAt(record, id, 4))).toMatchObject([{ decision: 'the default' }, { decision: '1' }])
})

test('a violation names a membership without the members’ metadata', async () => {
  const { record } = (await openRun('#s=joint-consensus&run=broken&t=1509')).player

  expect(record.violation?.message).toBe('c leads term 2 without the term 1 membership (voters a b c), committed at 2')
})

test('a forced timeout starts an election at once', async () => {
  const page = await openRun()

  await press(page, 100, 'timeout', 'd')
  await page.player.goTo(300)

  expect(lookAt(page.player.record, 'd', 300)).toMatchObject({ role: 'leads', fields: { votedFor: 'd' } })
})

test('a rule that is off stays off in a link, and affects no other run', async () => {
  const { session, player } = await openRun('#s=figure-8&t=4500')

  await session.edit(toggleRule(player, 'commit-own-term'))
  expect(player.record.violation?.invariant).toBe('leader completeness')

  await player.goTo(4500)
  // Make the link open at 4,500 ms, like the first run, so that its simulation gets as far as the violation.
  const link = ((await session.link()) ?? '').replace(/t=[\d.]+$/, 't=4500')
  expect((await openRun(link)).player.record.violation?.invariant).toBe('leader completeness')

  expect((await openRun('#s=figure-8&t=4500')).player.record.violation).toBe(undefined)
})

test('a lesson waits at each step, and animates only the way to the next one', async () => {
  const session = new Session()
  await session.open('#s=figure-8&step=2', noFile)
  const reading = present(session.reading, 'a lesson is open')
  const times = reading.lesson.steps.map(({ at }) => at)

  // `reading` is the reader's place in the lesson. Its pages count from 0, so step 2 in the URL is page 1.
  expect([reading.at, reading.isMoving]).toEqual([times[1], false])

  reading.turnTo(2, /* isAnimated */ true)
  expect([reading.at, reading.isMoving]).toEqual([times[1], true])

  reading.tick(60_000)
  expect([reading.page, reading.at]).toEqual([2, times[2]])

  reading.turnTo(1, /* isAnimated */ true)
  expect([reading.at, reading.isMoving]).toEqual([times[1], false])
})

test("a lesson's last page shows where its challenge starts", async () => {
  const session = new Session()
  await session.open('#s=figure-8', noFile)
  const reading = present(session.reading, 'a lesson is open')

  reading.turnTo(reading.lastPage)

  expect(reading.at).toBe(reading.lesson.challenge.at)
  expect(reading.at).not.toBe(reading.step.at)
})

test('an action in the past replaces the later events, and can be undone', async () => {
  const page = await openRun('#s=a-leader-is-lost&t=0')
  const { session, player } = page
  await player.goTo(3000)
  const originalStory = storyText(player.record)
  expect(originalStory).toContain('a crashes')
  expect(originalStory).not.toContain('a steps down')

  await press(page, 1000, 'crash', 'b')
  await player.goTo(3000)

  expect(storyText(player.record)).toContain('b crashes')
  expect(storyText(player.record)).not.toContain('a crashes')

  await session.undo()
  await player.goTo(3000)

  expect(storyText(player.record)).toEqual(originalStory)
})

test('a second crash restarts a member, and cuts can form any partition', async () => {
  const page = await openRun('#s=a-leader-is-lost&t=0')

  await press(page, 800, 'crash', 'b')
  await press(page, 900, 'crash', 'b')
  // c and d are cut off, one after the other, and then reconnected.
  await press(page, 1000, 'cut', 'c')
  await press(page, 1001, 'cut', 'd')
  await press(page, 1100, 'cut', 'c')
  await press(page, 1200, 'cut', 'd')
  await page.player.goTo(1300)

  const network = storyText(page.player.record).filter((text) => /network|^b (crashes|starts)/.test(text))
  expect(network).toEqual([
    'b crashes',
    'b starts again, and reads its disk',
    'The network is cut between c and the others',
    'The network is cut between c and d and the others',
    'The network is cut between d and the others',
    'The network is whole again',
  ])
})

test('a link opens paused at its moment, also after a move', async () => {
  const { session, player } = await openRun('#s=cut-in-two&t=0')
  await player.goTo(1250)

  const reopened = await openRun(await session.link())
  await press(reopened, 1300, 'crash', 'a')
  const changed = await openRun(await reopened.session.link())

  // The move has taken `reopened` to 1,300 ms, and `changed` has opened there.
  expect([reopened.player, changed.player].map(({ at, isPlaying }) => [at, isPlaying])).toEqual([
    [1300, false],
    [1300, false],
  ])
})

test('a partition is said to stop the smaller side only if the protocol needs a quorum', async () => {
  const partitionExplanation = async (scenario: string): Promise<string> => {
    const page = await openRun(`#s=${scenario}&t=0`)
    await press(page, 700, 'cut', 'c')
    const partition = page.player.record.story.findLast(({ phrase }) => plain(phrase).startsWith('The network is cut'))
    return plain(partition?.why ?? [])
  }

  expect(await partitionExplanation('a-leader-is-lost')).toMatch(/ c can decide nothing: 3 of 5 must work together\.$/)
  // This lesson runs a blockchain, which has no quorums.
  expect(await partitionExplanation('a-payment-that-vanishes')).toBe(
    'Both sides keep running, but cannot reach each other.',
  )
})

test('a link shows the same run elsewhere', async () => {
  const page = await openRun('#s=cut-in-two&t=0')
  expect(await page.session.link()).toMatch(/^#s=cut-in-two&t=\d+$/)

  await press(page, 1500, 'write', 'e')
  await page.player.goTo(2500)
  const link = (await page.session.link()) ?? ''
  expect(link.length).toBeLessThan(1500)

  const reopened = await openRun(link)

  expect(reopened.player.at).toBe(2500)
  expect(storyText(reopened.player.record)).toEqual(storyText(page.player.record))
  expect(reopened.player.record.trace).toBe(page.player.record.trace)
})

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

test('seeking far ahead does not block, and a later seek supersedes it', async () => {
  const { player } = await openRun('#s=a-leader-is-lost&t=0')

  const far = player.goTo(100_000)
  // `seek` is the simulation in progress. It aims a little beyond the requested time, for the timeline.
  expect(player.seek?.to).toBeGreaterThan(100_000)

  await player.goTo(2000)
  await far

  expect([player.at, player.seek]).toEqual([2000, undefined])
  expect(player.record.now).toBeLessThan(100_000)
})

test('a frozen leader still believes that it leads, until it resumes', async () => {
  const page = await openRun('#s=a-leader-is-lost&t=0')

  await press(page, 1000, 'freeze', 'a')
  await page.player.goTo(2000)

  const looks = looksAt(page.player.record, 2000).filter(({ look }) => look.role === 'leads')
  expect(looks.map(({ id, look }) => `${id} ${look.number}`)).toEqual(['a term 1', 'e term 2'])

  await press(page, 2000, 'freeze', 'a')
  await page.player.goTo(2200)

  const story = storyText(page.player.record)
  expect(story).toContain('a and e both believe that they lead')
  expect(story).toContain('a steps down')
})

test.each([
  [[], '2 of these 5 may still fail.'],
  [['b'], 'One of these 4 may still fail.'],
  [['b', 'c'], 'No other member may fail: 3 of 5 must work together.'],
  [['b', 'c', 'd'], 'Stopped: 3 of 5 must work together, but only 2 can.'],
])('with %j down the page says: %s', async (down, text) => {
  const page = await openRun('#s=a-leader-is-lost&t=0')

  for (const member of down) await press(page, 1000, 'crash', member)

  const { record, at } = page.player
  // With no member to crash, the player is still at time 0.
  const quorumStatus = quorumStatusAt(record, Math.max(at, 1000))
  expect(quorumStatus && quorumStatusText(quorumStatus)).toBe(text)
})

test('members that are still starting have not failed, unless they were crashed', async () => {
  const page = await openRun()
  // `together` is the number of members that can work together.
  expect(quorumStatusAt(page.player.record, 0)?.together).toBe(5)

  await press(page, 0, 'crash', 'b')
  const { record, at } = page.player

  expect(quorumStatusAt(record, at)?.together).toBe(4)
  expect(['a', 'b'].map((id) => statusText(record, id, at))).toEqual(['not started', 'down'])
})

test('a candidate that gives up is marked as an extension, unlike one that follows a rival', async () => {
  const givingUp = ({ player }: Page): string[] =>
    player.record.story.map(({ phrase }) => plain(phrase)).filter((text) => text.includes('gives up'))

  expect(givingUp(await openRun('#s=split-vote&run=give-up&t=720'))).toContain('a gives up the election (an extension)')
  expect(givingUp(await openRun('#s=split-vote&t=1400'))).toEqual([])

  // a and b both stand for term 1, while b is cut off. After the cut ends, b follows the winner.
  const page = await openRun()
  await press(page, 100, 'cut', 'b')
  for (const member of ['a', 'b']) await press(page, 100, 'timeout', member)
  await press(page, 200, 'cut', 'b')
  expect(statusText(page.player.record, 'b', 200)).toBe('candidate, term 1')

  await page.player.goTo(490)
  expect(statusText(page.player.record, 'b', 490)).toBe('follower, term 1')
  expect(givingUp(page)).toEqual([])
})

test('isolated and Byzantine members do not count toward a quorum', async () => {
  const page = await openRun('#s=a-leader-is-lost&t=0')

  for (const member of ['b', 'c']) await press(page, 1000, 'cut', member)
  expect(quorumStatusAt(page.player.record, 1000)).toEqual({ members: 5, together: 3, needed: 3 })

  const { player } = await openRun('#s=a-lying-primary&t=200')
  expect(quorumStatusAt(player.record, 200)).toEqual({ members: 4, together: 3, needed: 3 })
})

interface SavedRun {
  readonly protocol: string
  readonly trace: string
  readonly text: string
}

/** Simulates two seconds of a random plan for one of Synod's protocols, and writes its replay file. */
function saveRandomRun({ subject }: (typeof ownSubjects)[number]): SavedRun {
  const seed = 3
  // `errands` are admin operations, and `patience: 0` ends the run without waiting for the cluster to recover.
  const drawn = drawPlan(subject, seed, { without: ['errands'] })
  const duration = 2000
  const isSoon = ({ at }: { readonly at: number }): boolean => at < duration
  const faults = drawn.faults.filter(isSoon)
  const operations = drawn.operations.filter(isSoon)
  const plan = { ...drawn, faults, operations, duration, patience: 0 }

  const { trace, violation } = simulate(subject, plan)
  return { protocol: subject.name, trace: trace.hash, text: writeArtefact({ plan, violation, trace: trace.hash }) }
}

test("each protocol's run has the same trace in the simulator, on the page and from a link", async () => {
  const { session } = await openRun()

  for (const entry of ownSubjects) {
    const { protocol, trace, text } = saveRandomRun(entry)

    await session.openArtefact(text)
    expect([protocol, session.notice, session.player?.record.trace]).toEqual([protocol, '', trace])

    const { record } = (await openRun(await session.link())).player
    await record.finish()
    expect([protocol, record.trace]).toEqual([protocol, trace])
  }
})

test('a replay file opens at its violation, and can be changed before it', async () => {
  const { session } = await openRun()

  await session.openArtefact(readFileSync(join(import.meta.dirname, '../../testdata/two-liars.json'), 'utf8'))
  const { player } = session
  if (player === undefined) throw new Error('nothing is shown')

  const { violation, story } = player.record
  expect(violation?.invariant).toBe('one value is proposed a round')
  expect(player.at).toBe(violation?.at)
  expect(storyText(player.record).at(-1)).toBe('Both values are proposed in round 1')
  expect(story.at(-1)?.at).toBe(player.at)
  expect([session.notice, player.isPlaying]).toEqual(['', false])

  // A move before the violation changes the rest of the run.
  await press({ session, player }, 700, 'crash', 'a')
  expect(player.record.violation).toBe(undefined)
})

test('a model checker path opens at its end, and can be shared as a link or a file', async () => {
  const { session } = await openRun()
  const file = readFileSync(join(import.meta.dirname, '../../testdata/two-registers.json'), 'utf8')

  await session.openArtefact(file)
  const { player } = session

  // The path has four steps.
  expect([session.notice, player?.at, player?.record.violation?.invariant]).toEqual(['', 4, 'linearizable'])

  // A path cannot be changed, so the action does nothing.
  await press({ session, player: present(player, 'a run is shown') }, 4, 'crash', 'a')
  expect(await session.save()).toBe(file)

  const reopened = await openRun(await session.link())
  expect(reopened.player.at).toBe(4)
  expect(storyText(reopened.player.record)).toEqual([
    'a receives “put A (request 2)” from c',
    'c receives “putOk (request 2)” from a',
    'b receives “get (request 4)” from c',
    'c receives “getOk - (request 4)” from b',
    'No order of the operations explains the answers',
  ])
})

test('the FLP scheduler explains which message it delays', async () => {
  const { scheduler } = (await openRun('#s=flp&t=0')).player.record
  if (scheduler === undefined) throw new Error('there is no scheduler')

  const explanation = async (step: number): Promise<string> =>
    // `inSlices` runs a long computation to its end, for as long as the callback says that it is still wanted.
    ((await inSlices(scheduler.explain(step), () => true)) ?? []).map(plain).join(' ')

  expect(await explanation(25)).toBe(
    'Held back: “accept 1” from c to b It has waited longest, for 8 steps. But if it came now, only 1 could be decided. So something else comes first: a: the timer retry fires',
  )
  expect(await explanation(27)).toMatch(/^Next: .* Both 0 and 1 can still be decided after it\.$/)
})

test('an outdated path is shown up to its first impossible step', async () => {
  const { session } = await openRun()
  const file = readFileSync(join(import.meta.dirname, '../../testdata/two-registers.json'), 'utf8')

  await session.openArtefact(file.replace('b receives', 'b forgets'))

  // The first two steps are shown. The notice that the third is impossible appears at step 2 as well.
  expect(session.player?.record.story.map(({ at }) => at)).toEqual([1, 2, 2])
  expect(session.player?.record.violation).toBe(undefined)
})

test.each([
  ['#opened', 'This page showed a replay file. Choose “Open a run” to see it again.'],
  ['#r=xyz&t=5', 'This link is incomplete or damaged. Ask for the link again.'],
  ['#s=nothing', 'There is no lesson named “nothing”. Choose one below.'],
  ['#file', 'no file was served'],
])('%s shows the front page, and says why', async (hash, trouble) => {
  const { session } = await openRun()

  await session.open(hash, noFile)

  expect([session.notice, session.player, session.reading]).toEqual([trouble, undefined, undefined])
})

test('an invalid file leaves the page as it was', async () => {
  const { session, player } = await openRun()

  await expect(session.openArtefact('{}')).rejects.toThrow('run.json cannot be replayed: ')

  const strange = JSON.parse(await session.save()) as { plan: { protocol: string } }
  strange.plan.protocol = 'own'
  await expect(session.openArtefact(JSON.stringify(strange))).rejects.toThrow(
    'run.json is a run of "own", which is not a built-in protocol',
  )

  const damaged = (await session.save()).replace('"faults":[]', '"faults":[{"type":"crash","node":"z","at":1,"for":1}]')
  await expect(session.openArtefact(damaged)).rejects.toThrow('run.json: plan.faults[0].node')

  expect(session.player).toBe(player)
})

test('several rules can be off at once, also in a saved run', async () => {
  const { session, player } = await openRun('#s=figure-8&t=100')
  const before = rulesOff(player.plan)

  // `remember-vote` is switched off, and then on again.
  for (const rule of ['commit-own-term', 'remember-vote', 'joint-phase', 'remember-vote'])
    await session.edit(toggleRule(player, rule))
  await player.goTo(4500)

  await session.openArtefact(await session.save())

  expect(rulesOff(session.player?.plan)).toEqual([...before, 'commit-own-term', 'joint-phase'])
  expect([session.notice, session.player?.record.violation?.invariant]).toEqual(['', 'leader completeness'])
})

test.each([
  ['figure-8', [/without the committed write x = 1$/, /x = 1 is erased from/, /x = 1 is lost$/]],
  ['the-election-restriction', [/without the committed write x = 1$/, /x = 1 is erased from/, /x = 1 is lost$/]],
  ['what-raft-persists', [/^b has voted for both a and c/, /^Term 1 has two leaders: a and c$/]],
  ['two-proposers', [/^a has decided red, but c has decided blue$/]],
  ['why-commit', [/^Number 1 is “x = 1” at d, but “x = 2” at/]],
])('playback of %s without its rule pauses at each stage of the damage', async (name, headlines) => {
  const { player } = await openRun(`#s=${name}&run=broken&t=0`)

  for (const headline of headlines) {
    player.isPlaying = true
    while (player.isPlaying && player.at < 10_000) player.tick(500)
    const event = player.record.story.findLast(({ at, isKeyEvent }) => isKeyEvent === true && at === player.at)
    expect(plain(event?.phrase ?? [])).toMatch(headline)
  }
})

test('a challenge refuses a forbidden move, and counts only the student’s own solution', async () => {
  const page = await openRun('#s=slow-or-dead&challenge')
  const { session, player } = page

  await press(page, player.at, 'crash', 'd')
  expect([session.moves, session.notice]).toEqual([0, 'This challenge does not allow that move.'])

  for (const move of session.origin.challenge?.solution ?? []) await press(page, ...move)
  await player.goTo(3000)
  expect(session.isSolved).toBe(true)

  // Showing the solution reaches the same goal, but does not count as solving it.
  await session.restartChallenge(/* withSolution */ true)
  await session.player?.goTo(3000)
  expect([session.isSolved, session.player?.goalTime]).toEqual([false, player.goalTime])
})

// A move is a time, an action and its target.
test.each([
  [[100, 'cut', 'b'], undefined],
  [[100, 'crash', 'a'], undefined],
  [[100, 'crash', 'b'], 'This challenge does not allow that move.'],
  [[99, 'cut', 'b'], 'This challenge starts at 100 ms. Go forward to make a move.'],
] as const)('the objection to %j is: %s', (move, objection) => {
  expect(objectionTo({ at: 100, allowed: ['cut', 'crash a'] }, move)).toBe(objection)
})

test('members are isolated separately, and a new member does not bridge the partition', async () => {
  const page = await openRun()
  const { session, player } = page
  const sidesAt = (at: number): string[] =>
    sides(player.record.members, latest(player.record.cuts, at)?.links ?? new Set()).map((side) => side.join(''))

  await press(page, 900, 'cut', 'b')
  await press(page, 900, 'isolate', 'c')
  // The new member is f. It starts on the side of a, which is asked to add it.
  await press(page, 950, 'add', 'a')
  expect(sidesAt(960)).toEqual(['b', 'c', 'adef'])

  await press(page, 1000, 'cut', 'b')
  expect(sidesAt(1000)).toEqual(['c', 'abdef'])

  await session.openArtefact(await session.save())
  expect(session.notice).toBe('')
})

test.each(['a-member-is-replaced', 'one-phase-for-all'])(
  'a student writes, reads and changes the members in %s',
  async (name) => {
    const page = await openRun(`#s=${name}&t=0`)
    const { player } = page

    await press(page, 850, 'write', 'a')
    expect(inFlight(player.record, player.at).some(({ text }) => /x ?= ?\d/.test(text))).toBe(true)

    await press(page, 1200, 'read', 'b')
    await press(page, 1400, 'add', 'a')
    await press(page, 2400, 'remove', 'b')
    await player.goTo(3400)

    // The last call is the read, and `told` is its result. Of the voters a, b and c, the new member d has replaced b.
    expect(player.record.calls.at(-1)?.ended?.told).toMatch(/^x = \d/)
    expect(lookAt(player.record, 'a', 3400)?.voters).toEqual(['a', 'c', 'd'])
  },
)

test('a membership change that fails is reported', async () => {
  const page = await openRun('#s=a-member-is-replaced&t=0')
  await press(page, 850, 'cut', 'b')
  await press(page, 900, 'add', 'b')
  await page.player.goTo(12_000)

  expect(storyText(page.player.record)).toContainEqual(expect.stringMatching(/^b .* the administrator’s request$/))
})

test('of two actions at one moment, the later one is reported last', async () => {
  const page = await openRun()
  await press(page, 800, 'crash', 'b')
  await press(page, 800, 'cut', 'c')

  const events = page.player.record.story.filter(({ at }) => at === 800)
  expect(events.map(({ phrase }) => plain(phrase))).toEqual([
    'b crashes',
    'The network is cut between c and the others',
  ])
})

test('a link that is copied at an event includes that event', async () => {
  const { session, player } = await openRun('#s=the-election-restriction&run=broken&t=1100')
  const { at } = present(
    player.record.story.findLast(({ isDamage }) => isDamage === true),
    'there is damage',
  )
  await player.goTo(at)

  expect((await openRun(await session.link())).player.at).toBeGreaterThanOrEqual(at)
})

test('a saved run ends with the faults that were active', async () => {
  const page = await openRun()
  await press(page, 100, 'crash', 'a')
  await press(page, 200, 'cut', 'b')

  await page.session.openArtefact(await page.session.save())
  const { record, at } = present(page.session.player, 'the file is shown')

  expect(storyText(record).at(-1)).toBe('The network is cut between b and the others')
  expect(quorumStatusAt(record, at)?.together).toBe(3)
})

test('a challenge is not solved by fewer faults than it asks for', async () => {
  // For each lesson, moves that repeat an action on one member, or that involve too few members.
  const insufficientMoves = {
    'cut-in-two': ['crash e', 'crash e', 'crash e', 'crash e', 'crash e', 'write b'],
    'log-replication': ['crash b', 'crash b', 'crash b', 'write a'],
    'three-phases': ['crash a', 'write b'],
    'split-vote': ['timeout b', 'timeout b'],
  }

  for (const [name, moves] of Object.entries(insufficientMoves)) {
    const page = await openRun(`#s=${name}&challenge`)
    const { session, player } = page
    for (const [action = '', member = ''] of moves.map((move) => move.split(' ')))
      await press(page, player.at + 20, action, member)
    await player.goTo(player.at + 4000)
    expect([session.moves, session.isSolved], name).toEqual([moves.length, false])
  }
})

test('the old voters’ quorum is not reported while a removal is uncommitted', async () => {
  const page = await openRun('#s=a-member-is-replaced&t=0')
  // Of the three members, b is cut off, so the removal of c cannot commit.
  await press(page, 850, 'cut', 'b')
  await press(page, 850, 'remove', 'c')
  await page.player.goTo(1000)

  expect(storyText(page.player.record)).toContain('An administrator’s request: remove c')
  expect(quorumStatusAt(page.player.record, 1000)).toBe(undefined)
})

test('a member that is added during an uncommitted removal waits for it', async () => {
  const page = await openRun('#s=a-member-is-replaced&t=0')
  const { player } = page

  await press(page, 850, 'cut', 'b')
  await press(page, 850, 'remove', 'c')
  await press(page, 950, 'add', 'a')
  await player.goTo(1500)

  expect(isReconfiguringAt(player.record, 1500)).toBe(true)
  // `cells` shows a member's log. The new member d has received nothing yet.
  expect(lookAt(player.record, 'd', 1500)?.cells ?? []).toEqual([])

  // A second cut reconnects b, so that the removal commits.
  await press(page, 1500, 'cut', 'b')
  await player.goTo(4000)

  expect(isReconfiguringAt(player.record, 4000)).toBe(false)
  expect(lookAt(player.record, 'd', 4000)?.voters, storyText(player.record).join('\n')).toEqual(['a', 'b', 'd'])
})
