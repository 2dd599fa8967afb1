import { EngineWorld, type EngineWorldOptions, type LogEngineParts } from './engine-world.ts'
import { membershipClaims } from './membership-claims.ts'
import { proveRepair, proveRestartFromSnapshot, proveSnapshotCatchUp } from './proofs/catching-up.ts'
import { proveBlackoutSafety, proveCrashSafety } from './proofs/crashes.ts'
import {
  newsDelay,
  proveDeferredNotifications,
  proveReadsAreNotDeferred,
  proveTransferIsNotDeferred,
} from './proofs/deferred-messages.ts'
import { proveResignation, proveTransfer } from './proofs/leadership.ts'
import {
  proveAllAccept,
  proveFollowersReject,
  proveMinorityReturns,
  proveMinorityStalls,
  proveOneOrder,
  proveSingleMember,
} from './proofs/ordering.ts'
import { proveAllRead, proveFreshReads, proveNoStaleRead } from './proofs/reads.ts'
import { names, type Claim, type LogEngineSuiteOptions, type World } from './suite-world.ts'

// The conformance suite for log engines. It lists the _claims_, which are the guarantees that an engine must give. Each
// has a function in proofs/ that tests it in a fresh `EngineWorld`, which is a small simulated cluster.
//
// "News" in the name of a claim is a notification of a decision for which no client is waiting. A real member delays
// such messages. A world with the option `newsDelay` delays them for so long that a test fails if it waits for one.

export type { Claim, LogEngineSuiteOptions } from './suite-world.ts'

/** Returns the conformance tests for a log engine. Register each `Claim` as a test with any test runner. */
export function logEngineClaims<State, Message, Durable, Node>(
  parts: LogEngineParts<State, Message, Durable, Node>,
  suite: LogEngineSuiteOptions = {},
): readonly Claim[] {
  // The crash test repeats one scenario, and crashes the leader `crashStride` events later each time.
  const { size = 3, takesCommands = 'leader', crashStride = 1 } = suite
  // `names` is the alphabet, as one string. Each member is named by a letter, and two are kept for joining members.
  if (!Number.isInteger(size) || size < 3 || size > names.length - 2)
    throw new RangeError(`the log-engine suite needs 3 to ${names.length - 2} members, not ${size}`)
  if (!Number.isInteger(crashStride) || crashStride < 1)
    throw new RangeError(`crashStride must be a positive integer, not ${crashStride}`)

  const startWorld = (options: Partial<EngineWorldOptions> = {}): World => {
    const world = new EngineWorld(parts, { members: names.slice(0, size).split(''), ...options })
    world.startAll()
    return Object.assign(world, { suite })
  }

  return [
    {
      name: 'a leader is elected, and what it proposes is decided by all in one order',
      prove: () => proveOneOrder(startWorld()),
    },
    {
      name: 'a member that does not lead refuses, and what is refused is never decided',
      prove: () => proveFollowersReject(startWorld()),
    },
    {
      name: 'a cluster of one decides by itself',
      prove: () => proveSingleMember(startWorld({ members: ['a'] })),
    },
    {
      name: 'a minority decides nothing, and a leader cut off from its quorum goes',
      prove: () => proveMinorityStalls(startWorld()),
    },
    { name: 'a leader that was replaced answers no read', prove: () => proveNoStaleRead(startWorld()) },
    { name: 'a read is answered with what was decided when it was asked', prove: () => proveFreshReads(startWorld()) },
    {
      name: 'a crash after any event loses nothing that was decided',
      prove: () => proveCrashSafety(startWorld, crashStride),
    },
    {
      name: 'a loss of power at all members at once loses nothing that was decided',
      prove: () => proveBlackoutSafety(startWorld()),
    },
    {
      name: 'a member that lags behind what is compacted is caught up by a snapshot',
      prove: () => proveSnapshotCatchUp(startWorld()),
    },
    { name: 'a member starts again from its snapshot', prove: () => proveRestartFromSnapshot(startWorld()) },
    {
      name: 'what is decided is told at once where a client waits, and is news elsewhere',
      prove: () => proveDeferredNotifications(startWorld()),
    },
    { name: 'no hand-over waits for news', prove: () => proveTransferIsNotDeferred(startWorld({ newsDelay })) },
    {
      name: "no read waits for news, a learner's neither",
      prove: () => proveReadsAreNotDeferred(startWorld({ newsDelay })),
    },
    { name: 'leadership is handed to whom it is meant for', prove: () => proveTransfer(startWorld()) },
    {
      name: 'a leader that resigns leads no more, and another one is elected',
      prove: () => proveResignation(startWorld()),
    },
    ...membershipClaims(startWorld),
    {
      name: 'a member that has lost records serves nothing until its peers have made it whole',
      prove: () => proveRepair(startWorld()),
    },
    ...(takesCommands === 'leader' ? [] : claimsOfEveryMember(startWorld)),
  ]
}

/** The additional claims for an engine in which every member accepts commands and reads. */
function claimsOfEveryMember(startWorld: () => World): readonly Claim[] {
  return [
    {
      name: 'every member takes commands, and what is refused is never decided',
      prove: () => proveAllAccept(startWorld()),
    },
    {
      name: 'every member answers reads with what was decided when they were asked',
      prove: () => proveAllRead(startWorld()),
    },
    {
      name: 'a minority decides nothing, and what it has taken is decided once it is back',
      prove: () => proveMinorityReturns(startWorld()),
    },
  ]
}
