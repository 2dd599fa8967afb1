import { assert, present } from '../../../src/core/index.ts'
import { electionTimeout, type EngineWorldOptions } from '../engine-world.ts'
import {
  appliedCommands,
  awaitLeader,
  commit,
  hasApplied,
  others,
  proposerOf,
  range,
  running,
  type World,
} from '../suite-world.ts'

// The conformance suite's tests that a crash loses nothing that a log engine has decided.
//
// A command is identified by its sequence number. `commit(world, number)` proposes a command, and waits until all
// running members have applied it. An _event_ is one step of the simulation, such as the delivery of a message.
// `range(from, to)` includes both ends.

/** Crashes are tried for at least this many events, and for longer if the scenario takes more. */
const crashPointsMin = 60

/**
 * Runs a short scenario again and again, and crashes the leader or a follower a little later each time. `stride` is the
 * number of events between two crash points: with 1, the leader is crashed after every single event.
 */
export function proveCrashSafety(startWorld: (options: Partial<EngineWorldOptions>) => World, stride: number): void {
  for (const victim of ['leader', 'follower'] as const) {
    // A follower's crash is tried at only a third as many points.
    const step = victim === 'leader' ? stride : 3 * stride

    // Each disk sync and each message takes a random number of milliseconds in these ranges.
    const unevenTimes = { sync: [1, 3], delay: [1, 4] } as const

    // Move the crash on until it comes after the end of the scenario, however many events the engine needs for that.
    let wasAllApplied = false
    for (let events = 1; events < crashPointsMin || !wasAllApplied; events += step)
      wasAllApplied = crashAfter(startWorld(unevenTimes), events, victim)
  }
}

/**
 * Proposes three commands, crashes the victim after this many events, and checks that nothing decided is lost. Returns
 * whether all members had applied the accepted commands before the crash.
 */
function crashAfter(world: World, events: number, victim: 'leader' | 'follower'): boolean {
  const leader = awaitLeader(world)
  commit(world, 1)
  const accepted = range(2, 4).filter((sequence) => world.propose(proposerOf(world, sequence), sequence))

  const wasAllApplied = runEvents(world, events, accepted)

  // Whatever any member has applied is decided, and must survive the crash.
  const logs = [...world.members.values()].map(({ machine }) => machine.commands)
  const [longestLog] = logs.toSorted((a, b) => b.length - a.length)
  const victimId = victim === 'leader' ? leader : present(others(world, leader)[0], 'a follower')

  // The others get time to elect a leader. After its restart, the victim has to catch up to apply command 5.
  world.crash(victimId)
  world.run(5 * electionTimeout)
  world.start(victimId)
  commit(world, 5)

  // Both logs are compared as comma-separated texts.
  const decided = present(longestLog, 'the longest decided log').join()
  assert(appliedCommands(world, victimId).startsWith(decided), `a crash after ${events} events lost a decided command`)
  return wasAllApplied
}

/** Runs this many events, and returns whether all members have then applied the commands. */
function runEvents(world: World, events: number, commands: readonly number[]): boolean {
  const deadline = world.now + 5 * electionTimeout
  // With no time limit, each step runs exactly one event.
  for (let i = 0; i < events; i++) world.step(Infinity)
  const isAllApplied = running(world).every((id) => commands.every((sequence) => hasApplied(world, id, sequence)))

  // With an engine that never applies the commands, `proveCrashSafety` would try later and later crashes forever. So
  // fail once both the number of events and the time should have been enough.
  const isOverdue = events >= crashPointsMin && world.now >= deadline
  assert(isAllApplied || !isOverdue, 'accepted commands must be decided')
  return isAllApplied
}

/** Crashes all members at once after each of five commands, and checks that every member still applies them all. */
export function proveBlackoutSafety(world: World): void {
  for (const round of range(1, 5)) {
    commit(world, round)
    for (const id of world.members.keys()) world.crash(id)
    world.startAll()
  }

  commit(world, 6)
  for (const id of world.members.keys())
    for (const sequence of range(1, 6)) assert(hasApplied(world, id, sequence), 'decided')
}
