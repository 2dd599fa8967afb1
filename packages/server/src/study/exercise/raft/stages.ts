import { choose } from 'synod/internal/core'
import { consensusInvariants, raftInvariants } from 'synod/internal/simulator'
import type { Exercise } from '../exercise.ts'
import { messageShape, stateShape, stateText, type Message, type State } from './contract.ts'
import { electionRestriction } from './election-restriction.ts'
import { electionRules } from './election-rules.ts'
import { electionScripts } from './election-scripts.ts'
import { commitOwnTerm, commitRules } from './commit-rules.ts'
import { noPlaceholder, replicationRules } from './log-rules.ts'
import { persistBeforeSending } from './persistence-rule.ts'
import { commitScripts } from './commit-scripts.ts'
import { persistenceScripts, replicationScripts } from './log-scripts.ts'
import { progressHint } from './progress-hint.ts'
import { slowRepair, timerScripts } from './timer-scripts.ts'

/** The five safety properties in Figure 3 of the Raft paper. */
const figure3 = raftInvariants(({ role, currentTerm, log, commitIndex }: State) => {
  return { isLeader: role === 'leader', currentTerm, log, commitIndex }
})

/**
 * The Raft exercise, in which a student implements Figure 2 of Ongaro and Ousterhout's paper.
 *
 * The work is divided into four stages. Each stage tests the solution in `scripts`, which are fixed scenarios, and in
 * `random` runs of the simulator. Throughout, it checks `rules` about each step of one node, and `invariants` about the
 * whole cluster. A stage lists only the rules and invariants that it adds to those of the earlier stages. Its `lessons`
 * name the lessons of the playground that teach it.
 */
export const raft: Exercise<State, Message> = {
  name: 'raft',
  className: 'Raft',
  stateShape,
  messageShape,
  stateText,
  // A script waits this many simulated milliseconds for progress.
  timeLimit: 5000,
  // The time scale of the random runs in milliseconds, which is close to the election timeout.
  pace: 300,
  // Raft decides a log, and not a single value.
  decidesOnce: false,
  // In a random run, each command is a random integer.
  drawValue: (stream) => choose(stream, 1_000_000),
  progressHint,
  stages: [
    {
      title: 'Elections',
      lessons: ['a-leader-is-lost', 'split-vote'],
      // `noPlaceholder` forbids a dummy entry at the start of the log, which would make other rules misread indexes.
      rules: [noPlaceholder, ...electionRules],
      invariants: figure3.filter(({ name }) => name === 'election safety'),
      scripts: [...electionScripts, ...timerScripts],
      random: {
        name: 'random-elections',
        title: 'Elections under network faults',
        crashes: false,
        // This stage has no log yet, so a run has no client commands. `patience` is the time limit of the check for
        // progress, and 0 turns that check off.
        restrict: (plan) => ({ ...plan, operations: [], patience: 0 }),
      },
    },
    {
      title: 'Replication',
      lessons: ['log-replication', 'a-log-is-repaired', 'the-election-restriction'],
      rules: [electionRestriction, ...replicationRules, ...commitRules],
      invariants: [...figure3.filter(({ name }) => name !== 'election safety'), ...consensusInvariants],
      scripts: [...replicationScripts, slowRepair],
      random: {
        name: 'random-network',
        title: 'Commands under network faults',
        crashes: false,
        // `commitOwnTerm` is the rule that a leader counts replicas only for entries of its own term. The student
        // implements it in the last stage, but a random run can already break it. Such a run ends without a verdict.
        postponed: commitOwnTerm,
      },
    },
    {
      title: 'Persistence',
      lessons: ['what-raft-persists'],
      rules: [persistBeforeSending],
      invariants: [],
      scripts: persistenceScripts,
      random: { name: 'random-crashes', title: 'Crashes and power failures', crashes: true, postponed: commitOwnTerm },
    },
    {
      title: 'The commit rule',
      lessons: ['figure-8', 'the-no-op'],
      rules: [commitOwnTerm],
      invariants: [],
      scripts: commitScripts,
      random: { name: 'random-all', title: 'All rules under all these faults', crashes: true },
    },
  ],
}
