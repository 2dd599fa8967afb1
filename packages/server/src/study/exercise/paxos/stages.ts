import { consensusInvariants, pick } from 'synod/internal/simulator'
import type { Exercise } from '../exercise.ts'
import { messageShape, stateShape, stateText, type Message, type State } from './contract.ts'
import { competitionRules, persistenceRules, phaseRules } from './rules.ts'
import { competitionScripts, persistenceScripts, phaseScripts } from './scripts.ts'

/**
 * The Paxos exercise: single-decree Paxos from Lamport's "Paxos Made Simple", in three stages. Each stage has rules
 * that are checked after every step, scripted runs, and random runs. `Exercise` describes the fields.
 */
export const paxos: Exercise<State, Message> = {
  name: 'paxos',
  className: 'Paxos',
  stateShape,
  messageShape,
  stateText,
  timeLimit: 30_000,
  pace: 400,
  decidesOnce: true,
  drawValue: (stream) => pick(stream, ['red', 'green', 'blue']),
  progressHint: () =>
    'A node that was given a value retries until it has decided, with a ballot above all that it has seen. The delay must be random, or two proposers keep interrupting each other (§2.4). A node that has decided must still answer the others.',
  stages: [
    {
      title: 'One proposer',
      lessons: ['one-proposer'],
      rules: phaseRules,
      invariants: consensusInvariants,
      scripts: phaseScripts,
      random: {
        name: 'random-network',
        title: 'One proposer under network faults',
        crashes: false,
        // Keep only the first client's proposal. A `patience` of 0 turns off the check for progress.
        restrict: (plan) => ({ ...plan, operations: plan.operations.slice(0, 1), patience: 0 }),
      },
    },
    {
      title: 'Competing proposers',
      lessons: ['two-proposers', 'ballot-numbers'],
      rules: competitionRules,
      invariants: [],
      scripts: competitionScripts,
      random: { name: 'random-proposers', title: 'Many proposers under network faults', crashes: false },
    },
    {
      title: 'Persistence',
      lessons: ['one-proposer', 'ballot-numbers'],
      rules: persistenceRules,
      invariants: [],
      scripts: persistenceScripts,
      random: { name: 'random-crashes', title: 'Crashes and power failures', crashes: true },
    },
  ],
}
