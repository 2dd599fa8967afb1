import type { BlockRecord, ExchangeMessage } from '../../../packages/synod/src/chain/index.ts'
import { delegatedProofOfStakeBlocks } from '../../../packages/synod/src/protocols/delegated-proof-of-stake/block.ts'
import { delegatedProofOfStakeCodec } from '../../../packages/synod/src/protocols/delegated-proof-of-stake/index.ts'
import { proofOfStakeBlocks } from '../../../packages/synod/src/protocols/proof-of-stake/block.ts'
import { proofOfStakeCodec } from '../../../packages/synod/src/protocols/proof-of-stake/index.ts'
import { blockOf } from '../../../packages/synod/src/protocols/proof-of-work/block.ts'
import { proofOfWorkCodec } from '../../../packages/synod/src/protocols/proof-of-work/index.ts'
import { protocolFormat, type Format, type Kinds } from '../format.ts'
import { digest, signature } from '../values.ts'

const chain = digest(0)
const id = digest(0x20)
const payment = { chain, from: 'a', to: 'b', amount: 30, sequence: 2, expiry: 90, signature }
const content = { parent: digest(0x40), producer: 'c', payments: [payment] }
const signer = { sign: () => signature }
const equivocation = {
  producer: 'b',
  slot: 5,
  blocks: [
    { id, signature },
    { id: digest(0x60), signature },
  ],
} as const
const source = { epoch: 1, root: digest(0x80) }
const vote = { validator: 'b', source, target: { epoch: 2, root: digest(0xa0) }, head: id, signature }
const choice = { holder: 'a', producers: ['b', 'c'], sequence: 3, signature }

const mined = blockOf({ ...content, time: 600, bits: 0x207f_ffff }, 77)
const slotted = { ...content, slot: 9, equivocations: [equivocation] }
const staked = proofOfStakeBlocks.sign(
  chain,
  { ...slotted, votes: [vote], proofs: [[vote, { ...vote, head: chain }]] },
  signer,
)
const delegated = delegatedProofOfStakeBlocks.sign(chain, { ...slotted, confirmsFrom: 4, choices: [choice] }, signer)
const readiness = { producer: 'e', head: id, signature }
const electing = delegatedProofOfStakeBlocks.sign(
  chain,
  { ...slotted, confirmsFrom: 4, choices: [choice], readiness: [readiness] },
  signer,
)

function records<Block>(block: Block): Kinds<BlockRecord<Block>> {
  return { block: [{ block }], decided: [{ id }] }
}

function messages<Block>(block: Block): Kinds<ExchangeMessage<Block>> {
  return {
    blocks: [{ wanted: id, blocks: [block] }],
    ask: [{ wanted: id, known: [chain] }],
    head: [{ id }],
    pay: [{ payment }],
    recorded: [{ height: 12 }],
  }
}

export const formats: readonly Format[] = [
  protocolFormat(proofOfWorkCodec, records(mined), messages(mined)),
  protocolFormat(
    proofOfStakeCodec,
    {
      ...records(staked),
      signed: [{ vote }],
      produced: [{ slot: 9 }],
      trusted: [{ checkpoint: source }],
      caught: [{ equivocation }],
    },
    { ...messages(staked), vote: [{ vote }] },
  ),
  // Earlier releases drop the messages `rules`, `ready` and `readyRules`.
  // A journal gets the records `voted`, `rules` and `readyRules`, and blocks with `readiness`, only in a new chain, or
  // once its operators have chosen the new rules.
  {
    isExtensible: true,
    ...protocolFormat(
      delegatedProofOfStakeCodec,
      {
        ...records(delegated),
        produced: [{ block: delegated }, { block: electing }],
        caught: [{ equivocation }],
        voted: [{ choice }],
        rules: [{ safeElectionsFrom: 500 }],
        readyRules: [{ safeElectionsFrom: 500, readyProducersFrom: 900 }],
      },
      {
        ...messages(delegated),
        choice: [{ choice }],
        rules: [{ safeElectionsFrom: 500 }],
        ready: [{ readiness }],
        readyRules: [{ readyProducersFrom: 900 }],
      },
    ),
  },
]
