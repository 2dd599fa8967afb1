import { choose } from 'synod/internal/core'
import { consensusInvariants, raftInvariants } from 'synod/internal/simulator'
import type { Exercise } from '../exercise.ts'
import { messageShape, stateShape, stateText, type Message, type State } from './contract.ts'
import { electionRestriction, electionRules } from './election-rules.ts'
import { electionScripts } from './election-scripts.ts'
import { commitOwnTerm, noPlaceholder, persistBeforeSending, replicationRules } from './log-rules.ts'
import { commitScripts, persistenceScripts, replicationScripts } from './log-scripts.ts'
import { progressHint } from './progress-hint.ts'
import { slowRepair, timerScripts } from './timer-scripts.ts'

/** The five safety properties in Figure 3 of the Raft paper. */
const figure3 = raftInvariants(({ role, currentTerm, log, commitIndex }: State) => {
  return { isLeader: role === 'leader', currentTerm, log, commitIndex }
})

/**
 * The Raft exercise: Figure 2 of Ongaro and Ousterhout's paper, in four stages. Each stage has rules that are checked
 * after every step, scripted runs, and random runs. `Exercise` describes the fields.
 */
export const raft: Exercise<State, Message> = {
  name: 'raft',
  className: 'Raft',
  stateShape,
  messageShape,
  stateText,
  timeLimit: 5000,
  pace: 300,
  decidesOnce: false,
  drawValue: (stream) => choose(stream, 1_000_000),
  progressHint,
  stages: [
    {
      title: 'Elections',
      lessons: ['a-leader-is-lost', 'split-vote'],
      rules: [noPlaceholder, ...electionRules],
      invariants: figure3.filter(({ name }) => name === 'election safety'),
      scripts: [...electionScripts, ...timerScripts],
      random: {
        name: 'random-elections',
        title: 'Elections under network faults',
        crashes: false,
        // This stage has no log yet, so there are no commands. A `patience` of 0 turns off the check for progress.
        restrict: (plan) => ({ ...plan, operations: [], patience: 0 }),
      },
    },
    {
      title: 'Replication',
      lessons: ['log-replication', 'a-log-is-repaired', 'the-election-restriction'],
      rules: [electionRestriction, ...replicationRules],
      invariants: [...figure3.filter(({ name }) => name !== 'election safety'), ...consensusInvariants],
      scripts: [...replicationScripts, slowRepair],
      random: {
        name: 'random-network',
        title: 'Commands under network faults',
        crashes: false,
        // The commit rule belongs to the last stage. Until then, a run that breaks it counts neither way.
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
