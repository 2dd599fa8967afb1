import { blockForms, chainCodec, exchangeForms, readEquivocation, writeEquivocation } from '../../chain/index.ts'
import type { Codec } from '../../core/index.ts'
import { proofOfStakeBlocks as blocks } from './block.ts'
import type { Durable, Message } from './messages.ts'
import { readCheckpoint, readVote, writeCheckpoint, writeVote } from './vote.ts'

/**
 * Encodes and decodes the messages and journal records of `ProofOfStake`. Each type has a `number`, which is its code
 * in the encoding. Messages and records are numbered separately, each after the types that all blockchains share.
 */
export const proofOfStakeCodec: Codec<Message, Durable> = chainCodec<Message, Durable>(
  'proof-of-stake',
  // The messages.
  {
    // The messages with which all blockchains exchange blocks.
    ...exchangeForms(blocks),
    vote: {
      number: 6,
      write: ({ vote }, out) => writeVote(vote, out),
      read: (input) => ({ type: 'vote', vote: readVote(input) }),
    },
  },
  // The journal records.
  {
    // The records with which all blockchains store their blocks.
    ...blockForms(blocks),
    // This validator has signed a vote.
    signed: {
      number: 3,
      write: ({ vote }, out) => writeVote(vote, out),
      read: (input) => ({ type: 'signed', vote: readVote(input) }),
    },
    // This validator has produced a block for the slot. `u53` is an unsigned integer of up to 53 bits.
    produced: {
      number: 4,
      write: ({ slot }, out) => out.u53(slot),
      read: (input) => ({ type: 'produced', slot: input.u53() }),
    },
    // The operator has supplied a trusted checkpoint.
    trusted: {
      number: 5,
      write: ({ checkpoint }, out) => writeCheckpoint(checkpoint, out),
      read: (input) => ({ type: 'trusted', checkpoint: readCheckpoint(input) }),
    },
    // Evidence that a validator has signed two blocks for one slot.
    caught: {
      number: 6,
      write: ({ equivocation }, out) => writeEquivocation(equivocation, out),
      read: (input) => ({ type: 'caught', equivocation: readEquivocation(input) }),
    },
  },
)
