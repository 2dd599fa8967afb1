import { consensusInvariants, pick } from 'synod/internal/simulator'
import type { Exercise } from '../exercise.ts'
import { messageShape, stateShape, stateText, type Message, type State } from './contract.ts'
import { competitionRules } from './competition-rules.ts'
import { persistenceRules } from './persistence-rules.ts'
import { phaseRules } from './phase-rules.ts'
import { phaseScripts } from './phase-scripts.ts'
import { competitionScripts, persistenceScripts } from './scripts.ts'

/**
 * The Paxos exercise, in which a student implements single-decree Paxos from Lamport's "Paxos Made Simple".
 *
 * The work is divided into three stages. Each stage tests the solution in `scripts`, which are fixed scenarios, and in
 * `random` runs of the simulator. Throughout, it checks `rules` about each step of one node, and `invariants` about the
 * whole cluster. A stage lists only the rules and invariants that it adds to those of the earlier stages. Its `lessons`
 * name the lessons of the playground that teach it.
 */
export const paxos: Exercise<State, Message> = {
  name: 'paxos',
  className: 'Paxos',
  stateShape,
  messageShape,
  stateText,
  // A script waits this many simulated milliseconds for progress.
  timeLimit: 30_000,
  // The time scale of the random runs in milliseconds, which is close to the protocol's timeouts.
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
        // This stage has one proposer, so a run keeps only the first client's proposal. `patience` is the time limit
        // of the check for progress, and 0 turns that check off.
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
