import { blockForms, chainCodec, exchangeForms, readEquivocation, writeEquivocation } from '../../chain/index.ts'
import type { Codec } from '../../core/index.ts'
import { delegatedProofOfStakeBlocks as blocks } from './block.ts'
import { readChoice, writeChoice } from './choice.ts'
import type { Durable, Message } from './messages.ts'
import { readReadiness, writeReadiness } from './readiness.ts'

/** Encodes and decodes the messages and journal records of `DelegatedProofOfStake`. */
export const delegatedProofOfStakeCodec: Codec<Message, Durable> = chainCodec<Message, Durable>(
  'delegated-proof-of-stake',
  // The messages. `number` identifies each type in the encoding. The lower numbers belong to `exchangeForms`, which has
  // the messages that all blockchains share.
  {
    ...exchangeForms(blocks),
    // A stakeholder's signed vote for the nodes that are to produce blocks.
    choice: {
      number: 6,
      write: ({ choice }, out) => writeChoice(choice, out),
      read: (input) => ({ type: 'choice', choice: readChoice(input) }),
    },
    // The time slot from which the sender follows the election rules of release 0.2.0. The earlier rules were unsafe.
    rules: {
      number: 7,
      write: ({ safeElectionsFrom }, out) => out.u53(safeElectionsFrom),
      read: (input) => ({ type: 'rules', safeElectionsFrom: input.u53() }),
    },
    // A nominated newcomer's proof that it runs.
    ready: {
      number: 8,
      write: ({ readiness }, out) => writeReadiness(readiness, out),
      read: (input) => ({ type: 'ready', readiness: readReadiness(input) }),
    },
    // The time slot from which the sender elects only producers that run.
    readyRules: {
      number: 9,
      write: ({ readyProducersFrom }, out) => out.u53(readyProducersFrom),
      read: (input) => ({ type: 'readyRules', readyProducersFrom: input.u53() }),
    },
  },
  // The journal records, which are numbered separately. Here `blockForms` has the shared ones.
  {
    ...blockForms(blocks),
    // This node has produced the block.
    produced: {
      number: 3,
      write: ({ block }, out) => blocks.write(block, out),
      read: (input) => ({ type: 'produced', block: blocks.read(input) }),
    },
    // Evidence that a producer has signed two conflicting blocks.
    caught: {
      number: 4,
      write: ({ equivocation }, out) => writeEquivocation(equivocation, out),
      read: (input) => ({ type: 'caught', equivocation: readEquivocation(input) }),
    },
    // This node has cast the vote.
    voted: {
      number: 5,
      write: ({ choice }, out) => writeChoice(choice, out),
      read: (input) => ({ type: 'voted', choice: readChoice(input) }),
    },
    rules: {
      number: 6,
      write: ({ safeElectionsFrom }, out) => out.u53(safeElectionsFrom),
      read: (input) => ({ type: 'rules', safeElectionsFrom: input.u53() }),
    },
    readyRules: {
      number: 7,
      write: ({ safeElectionsFrom, readyProducersFrom }, out) => {
        out.u53(safeElectionsFrom)
        out.u53(readyProducersFrom)
      },
      read: (input) => ({ type: 'readyRules', safeElectionsFrom: input.u53(), readyProducersFrom: input.u53() }),
    },
  },
)
