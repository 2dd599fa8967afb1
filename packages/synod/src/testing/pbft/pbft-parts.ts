import { sha256, type MembershipChange, type NodeId } from '../../core/index.ts'
import {
  defaultPbftOptions,
  Pbft,
  pbftInvariants,
  type Durable,
  type Message,
  type PbftNode,
  type PbftOptions,
  type PbftState,
} from '../../protocols/pbft/index.ts'
import { VirtualSignatures } from '../../simulator/index.ts'
import { electionTimeout, type LogEngineParts } from '../log-engine/engine-world.ts'

/** The contact with which a member of these worlds consents to a change. */
export function consentTo({ type, id }: MembershipChange): string {
  return `${type} ${id}`
}

function consentIn(contact: string): MembershipChange | undefined {
  const [type, id = ''] = contact.split(' ')
  if (type === 'remove') return { type, id }
  return type === 'addVoter' || type === 'addLearner' ? { type, id, contact: '' } : undefined
}

/** So small that a run of twenty commands passes checkpoints and snapshots. */
const options: PbftOptions = {
  ...defaultPbftOptions,
  checkpointInterval: 4,
  window: 8,
  snapshotInterval: 8,
  viewChangeTimeout: electionTimeout,
  statusInterval: electionTimeout / 5,
  maxMessageBytes: 300,
  consentIn,
}

/** PBFT for the log-engine suite. `introduced`: the first members, which a newcomer trusts. */
export function pbftParts(introduced: readonly NodeId[]): LogEngineParts<PbftState, Message, Durable, PbftNode> {
  const signatures = new VirtualSignatures()
  return {
    name: 'PBFT',
    create: (env) => new Pbft({ ...env, ...signatures.port(env.self), digest: sha256 }, { ...options, introduced }),
    invariants: pbftInvariants,
    look: (node) => node,
  }
}
