// Tells the model checker which messages a node can receive in Dolev-Strong and SM(m). A valid message in round r is a
// value with a chain of r signatures, of which the first is the sender's. Traitors can make their own signatures, and
// reuse those that they have seen in honest messages.

import {
  countersigned,
  type Incoming,
  type Scope,
  type SignatureOf,
  type SignedValue,
  type Value,
} from '../../protocols/lock-step/index.ts'
import { choices, subsets, type LockStepModel, type Sent, type TraitorView } from './lock-step-model.ts'

/** The signatures of honest nodes that traitors have read, by value and signer. */
export type ReadSignatures = Readonly<Record<Value, readonly SignatureOf[]>>

export interface SignedChoices {
  readonly scope: Scope
  /** All possible values. */
  readonly values: readonly Value[]
  /** Whether traitors try every set of signatures that they have, and not only those that make a difference. */
  readonly subsets: boolean
}

/** Returns the model functions that enumerate every message that the traitors can sign. */
export function signedValues(
  choice: SignedChoices,
): Pick<LockStepModel<unknown, SignedValue, ReadSignatures>, 'deliveries' | 'remember' | 'describeMessage'> {
  const { values } = choice
  return {
    deliveries: (view) => deliveries(view, choice),
    remember: (memory = {}, sent) =>
      Object.fromEntries(values.map((value) => [value, learnSignatures(memory[value] ?? [], sent, value)])),
    describeMessage: ({ value, signatures }) =>
      `${value} (signed ${signatures.map(({ signer }) => signer).join(', ')})`,
  }
}

/** Adds the signatures on this value in the sent messages to the known ones. The result is sorted by signer. */
function learnSignatures(
  known: readonly SignatureOf[],
  sent: readonly Sent<SignedValue>[],
  value: Value,
): SignatureOf[] {
  const seen = sent.flatMap(({ message }) => (message.value === value ? message.signatures : []))
  const bySigner = new Map([...known, ...seen].map((signature) => [signature.signer, signature]))
  return [...bySigner.values()].toSorted((a, b) => (a.signer < b.signer ? -1 : 1))
}

/**
 * Enumerates the message lists that a node may receive in a round. Only the first valid message for each value matters,
 * so each traitor message and each honest message is tried in first place. Traitors cannot suppress honest messages.
 */
function* deliveries(
  view: TraitorView<SignedValue, ReadSignatures>,
  choice: SignedChoices,
): Iterable<readonly Incoming<SignedValue>[]> {
  // For each value, the possible sequences of the messages that carry it.
  const sequencesByValue = choice.values.map((value) => {
    const timely = view.timely.filter(({ message }) => message.value === value)
    const honestFirst = timely.length === 0 ? [[]] : rotations(timely)
    const traitorFirst = forgeries(view, choice, value).map((lie) => [lie].concat(timely))
    return [...honestFirst, ...traitorFirst]
  })

  for (const chosen of choices(sequencesByValue)) {
    // A node may keep only the first two values, so the order matters if there are more.
    const sequences = chosen.filter((messages) => messages.length > 0)
    const orders = sequences.length > 2 ? rotations(sequences) : [sequences]
    for (const order of orders) yield order.flat()
  }

  // An honest node ignores invalid messages, so it is enough to try one at a time.
  const honest = choice.values.flatMap((value) => view.timely.filter(({ message }) => message.value === value))
  for (const value of choice.values) {
    for (const invalid of invalidChains(view, choice.scope, value)) yield [invalid, ...honest]
  }
}

/** Returns messages that are long enough for the round, but repeat a signer, lack the sender, or forge signatures. */
function invalidChains(
  view: TraitorView<SignedValue, ReadSignatures>,
  scope: Scope,
  value: Value,
): Incoming<SignedValue>[] {
  const { round, traitors } = view
  const [from] = traitors
  if (from === undefined) return []

  const ofTraitors = traitorSignatures(view, scope, value)
  const ofSender = ofTraitors.filter(({ signer }) => signer === scope.sender)
  const ofOthers = ofTraitors.filter(({ signer }) => signer !== scope.sender)

  const repeated = Array.from({ length: Math.max(2, round) }, () => ofSender).flat()
  const forged = [{ signer: scope.sender, signature: new Uint8Array(4) }, ...ofOthers]
  return [repeated, ofOthers, forged].map((chain) => ({ from, message: { value, signatures: chain } }))
}

/** Each traitor's signature on the value. */
function traitorSignatures(
  { traitors, signatures }: TraitorView<SignedValue, ReadSignatures>,
  scope: Scope,
  value: Value,
): SignatureOf[] {
  const unsigned = { value, signatures: [] }
  return traitors.flatMap((self) => countersigned({ self, ...signatures.port(self) }, scope, unsigned).signatures)
}

/** For each item, the list rotated so that it comes first. */
function rotations<T>(items: readonly T[]): T[][] {
  return items.map((_, first) => [...items.slice(first), ...items.slice(0, first)])
}

/**
 * Returns the traitors' messages for a value: one with all signatures that they can make or have seen, and one with a
 * signature too few. A node counts signatures, and forwards a value to all nodes that have not signed it, so no other
 * choice makes a difference.
 */
function forgeries(
  view: TraitorView<SignedValue, ReadSignatures>,
  { scope, subsets: triesAllSubsets }: SignedChoices,
  value: Value,
): Incoming<SignedValue>[] {
  const { round, traitors, to, memory } = view
  const available = [...traitorSignatures(view, scope, value), ...(memory[value] ?? [])]
  const ofSender = available.find(({ signer }) => signer === scope.sender)
  const [from] = traitors
  if (ofSender === undefined || from === undefined) return []

  // A chain is the sender's signature and a "tail" of others. In round r, a valid tail has at least r - 1.
  const others = available.filter(({ signer }) => signer !== scope.sender && signer !== to)
  const hasEnough = round > 1 && others.length >= round - 1
  const tooFew = hasEnough ? [others.slice(0, round - 2)] : []
  const tails = triesAllSubsets ? subsets(others) : [others, ...tooFew]
  return tails.map((tail) => ({ from, message: { value, signatures: [ofSender, ...tail] } }))
}
