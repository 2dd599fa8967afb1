import {
  defaultDelegatedProofOfStakeOptions,
  DelegatedProofOfStake,
  delegatedProofOfStakeCodec,
} from 'synod/delegated-proof-of-stake'
import type { Codec, NodeId, Protocol, Signs } from 'synod/internal/core'
import type { MachineEnvironment } from 'synod/internal/runtime'
import { defaultProofOfStakeOptions, ProofOfStake, proofOfStakeCodec } from 'synod/proof-of-stake'
import { defaultProofOfWorkOptions, ProofOfWork, proofOfWorkCodec } from 'synod/proof-of-work'

/** The part of a node's state that the benchmark reads. */
interface State {
  readonly applied: readonly unknown[]
  readonly decided: readonly unknown[]
}

export type ChainNode = Protocol<State, unknown, unknown>

/** A protocol with its options. */
export interface Variant {
  readonly codec: Codec<unknown, unknown>
  /** Whether its blocks get decided. */
  readonly decides: boolean
  make(env: MachineEnvironment<unknown, unknown> & Signs, nodes: readonly NodeId[]): ChainNode
}

/** The only node that produces blocks. */
export const producer = 'producer'
/** In seconds since the Unix epoch. */
export const genesisTime = 1_700_000_000
/** The time between two mined blocks, in milliseconds. */
export const miningInterval: number = defaultProofOfWorkOptions.blockInterval

const stake = 32_000_000_000

/** Without finality, half of the stake belongs to a node that never starts. */
function stakesOf(decides: boolean): Readonly<Record<NodeId, number>> {
  return decides ? { [producer]: stake } : { [producer]: stake, absent: stake }
}

function proofOfWork(): Variant {
  // Every second hash meets this target.
  const genesis = { time: genesisTime, bits: 0x207f_ffff, balances: {} }
  const options = { ...defaultProofOfWorkOptions, genesis }
  return { codec: proofOfWorkCodec, decides: true, make: (env, nodes) => new ProofOfWork(env, nodes, options) }
}

function proofOfStake(decides: boolean): Variant {
  const genesis = { time: genesisTime, balances: {}, stakes: stakesOf(decides) }
  // The inactivity leak would restore finality, and a new node would wait for a checkpoint.
  const options = {
    ...defaultProofOfStakeOptions,
    genesis,
    leakQuotient: Number.MAX_SAFE_INTEGER,
    absenceMax: Infinity,
  }
  return { codec: proofOfStakeCodec, decides, make: (env, nodes) => new ProofOfStake(env, nodes, options) }
}

function delegatedProofOfStake(decides: boolean): Variant {
  const stakes = stakesOf(decides)
  const schedule = Object.keys(stakes)
  const genesis = { time: genesisTime, balances: {}, stakes, schedule }
  const options = { ...defaultDelegatedProofOfStakeOptions, genesis, producers: schedule.length }
  return {
    codec: delegatedProofOfStakeCodec,
    decides,
    make: (env, nodes) => new DelegatedProofOfStake(env, nodes, options),
  }
}

/** The variants by the name of their row. */
export const variants: ReadonlyMap<string, Variant> = new Map([
  ['proof-of-work', proofOfWork()],
  ['proof-of-stake', proofOfStake(true)],
  ['proof-of-stake-unfinalized', proofOfStake(false)],
  ['delegated-proof-of-stake', delegatedProofOfStake(true)],
  ['delegated-proof-of-stake-unfinalized', delegatedProofOfStake(false)],
])
