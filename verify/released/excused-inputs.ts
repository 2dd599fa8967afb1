import assert from 'node:assert/strict'
import { releases, type Release } from './builds.ts'
import type { Break } from './inputs.ts'

/** Inputs that a release accepted, and that cannot be accepted again. */
interface Excuse {
  /** The last release for which they are excused. */
  readonly until: string
  readonly places: readonly string[]
  readonly reason: string
}

const excuses: readonly Excuse[] = [
  {
    until: '727a1be0',
    places: [
      'BuildArchiver(parts).host.runtime',
      'BuildArchiver(parts).libraryWatch',
      'Speculation.commitChange(answer)',
    ],
    reason:
      "Only the simulator's internal option `archive` leads to these. A program cannot build its value, because no " +
      'entry point exports the archiver.',
  },
  {
    until: 'd088bcb2',
    places: ['StartMemberOptions.open(enter)', 'ProtocolDescription.make(signer)'],
    reason:
      'Only a program that calls its own callback through our type notices. If the argument were optional, the ' +
      'callbacks of later programs could not use it.',
  },
  {
    until: 'd088bcb2',
    places: ['ApplyContext.schedule', 'ApplyContext.cancel', 'ApplyContext.emit'],
    reason:
      'Only a program that calls its own `apply` or `migrate` through our type notices. If these were optional, the ' +
      'commands of 467ed4c1 that declare their effects or events in a `CommandContext` would not compile.',
  },
  {
    until: '1f14970',
    places: [
      'GrpcChannel.ready',
      'GrpcServer.listenOnSocket',
      'LoggedEntry.membership',
      'SearchReport.unproven',
      'SegmentHead.version',
      'ServerCounters.limitHits.open_calls',
      'Shrunk.stoppedEarly',
    ],
    reason:
      'Only Synod creates these results. They had grown by d088bcb2, whose programs may pass them on as they are.',
  },
  {
    until: '1f14970',
    places: [
      'Change.bytes',
      'Change.key',
      'Key.last',
      'KeyTree.insert(key)',
      'KeyTree.insert(text)',
      'Leases.move(key)',
      'Page.append(key)',
      'Page.append(links)',
      'Page.reclaim(compacted)',
      'Page.reclaim(forgotten)',
      'Page.reclaim(keptFrom)',
      'RevisionLog.append(key)',
      'RevisionLog.at(key)',
      'RevisionLog.reclaim(compacted)',
      'RevisionLog.reclaim(forgotten)',
      'RevisionLog.reclaim(keptFrom)',
    ],
    reason: "The store's own data structures no longer have an object for each key, so none can be passed in.",
  },
  {
    until: '78bc5fe',
    places: [
      'MultiPaxosState.activeMembership',
      'MultiPaxosState.heardFromLeader',
      'MultiPaxosState.heartbeatRounds',
      'MultiPaxosState.highestRoundSeen',
      'MultiPaxosState.mustLearnThrough',
      'Parting.timeoutsLeft',
      'Progress.parting.timeoutsLeft',
      'Progress.removedPeer',
      'Progress.toldDecided',
      'RaftState.heardFromLeader',
      'RaftState.heartbeatRounds',
      'Replica.isRemoved',
      'Replica.status',
      'Standing.removedPeers',
      'Standing.unrepairable',
      'WatchedState.progress[].removedPeer',
    ],
    reason:
      'These fields were renamed, and Synod reads the new names. Its own objects have both, but it cannot add names to ' +
      'a plain object that a program assigns.',
  },
  {
    until: 'd088bcb2',
    places: [
      'ApplyLoop.installed(delayed)',
      'EngineEnvironment.takeSnapshot',
      'LeasingMember.leaseQueries',
      'Participant.connected(to)',
      'Upkeep.opened(snapshot)',
    ],
    reason: "These connect Synod's own parts, which call each other in ways that a program cannot.",
  },
]

function excusedPlaces({ commit }: Release): string[] {
  const commits = releases.map((release) => release.commit)
  const applicable = excuses.filter(({ until }) => commits.indexOf(commit) <= commits.indexOf(until))
  return applicable.flatMap(({ places }) => places)
}

/** Fails for a break that has no excuse. */
export function assertInputsAccepted(release: Release, breaks: readonly Break[]): void {
  const excused = excusedPlaces(release)
  const unexcused = breaks.filter(({ place }) => !excused.includes(place))
  if (unexcused.length === 0) return

  const lines = new Set(unexcused.map(({ place, problem, via }) => `  ${place} ${problem} (reached from ${via})`))
  const advice = 'Accept the released form again: see "The public API" in CONTRIBUTING.md.'
  assert.fail(['programs of this release no longer compile:', ...lines, advice].join('\n'))
}
