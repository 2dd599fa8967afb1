import type { NodeId } from '../../core/index.ts'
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
      Object.fromEntries(values.map((value) => [value, read(memory[value] ?? [], sent, value)])),
    describeMessage: ({ value, signatures }) =>
      `${value} (signed ${signatures.map(({ signer }) => signer).join(', ')})`,
  }
}

function read(known: readonly SignatureOf[], sent: readonly Sent<SignedValue>[], value: Value): SignatureOf[] {
  const all = sent.flatMap(({ message }) => (message.value === value ? message.signatures : []))
  const bySigner = new Map([...known, ...all].map((one) => [one.signer, one]))
  return bySignerOrder([...bySigner.values()])
}

function bySignerOrder(signatures: readonly SignatureOf[]): SignatureOf[] {
  return signatures.toSorted((a, b) => (a.signer < b.signer ? -1 : 1))
}

/**
 * Enumerates the message lists that a node may receive in a round. Only the first valid message for each value matters,
 * so each traitor message and each honest message is tried in first place. Traitors cannot suppress honest messages.
 */
function* deliveries(
  view: TraitorView<SignedValue, ReadSignatures>,
  choice: SignedChoices,
): Iterable<readonly Incoming<SignedValue>[]> {
  const ways = choice.values.map((value) => {
    const timely = view.timely.filter(({ message }) => message.value === value)
    const honest = timely.length === 0 ? [[]] : rotations(timely)
    return [...honest, ...forgeries(view, choice, value).map((lie) => [lie].concat(timely))]
  })
  for (const chosen of choices(ways)) {
    // A node may keep only the first two values, so the order matters if there are more.
    const some = chosen.filter((messages) => messages.length > 0)
    for (const order of some.length > 2 ? rotations(some) : [some]) yield order.flat()
  }

  // A correct node ignores these, so one at a time is enough.
  const honest = choice.values.flatMap((value) => view.timely.filter(({ message }) => message.value === value))
  for (const value of choice.values) {
    for (const invalid of invalidChains(view, choice.scope, value)) yield [invalid, ...honest]
  }
}

/** Returns messages that are long enough for the round, but repeat a signer, lack the sender, or forge signatures. */
function invalidChains(
  { round, traitors, signatures }: TraitorView<SignedValue, ReadSignatures>,
  scope: Scope,
  value: Value,
): Incoming<SignedValue>[] {
  const [from] = traitors
  if (from === undefined) return []

  const own = traitors.flatMap(
    (self) => countersigned({ self, ...signatures.port(self) }, scope, { value, signatures: [] }).signatures,
  )
  const ofSender = own.filter(({ signer }) => signer === scope.sender)
  const ofOthers = own.filter(({ signer }) => signer !== scope.sender)

  const repeated = Array.from({ length: Math.max(2, round) }, () => ofSender).flat()
  const forged = [{ signer: scope.sender, signature: new Uint8Array(4) }, ...ofOthers]
  return [repeated, ofOthers, forged].map((chain) => ({ from, message: { value, signatures: chain } }))
}

function rotations<T>(items: readonly T[]): T[][] {
  return items.map((_, first) => [...items.slice(first), ...items.slice(0, first)])
}

/**
 * Returns the traitors' messages for a value: one with all signatures that they can make or have seen, and one with a
 * signature too few. A node counts signatures, and forwards a value to all nodes that have not signed it, so no other
 * choice makes a difference.
 */
function forgeries(
  { round, traitors, to, memory, signatures }: TraitorView<SignedValue, ReadSignatures>,
  { scope, subsets: every }: SignedChoices,
  value: Value,
): Incoming<SignedValue>[] {
  const own = traitors.flatMap(
    (self: NodeId) => countersigned({ self, ...signatures.port(self) }, scope, { value, signatures: [] }).signatures,
  )
  const all = [...own, ...(memory[value] ?? [])]
  const first = all.find(({ signer }) => signer === scope.sender)
  const [from] = traitors
  if (first === undefined || from === undefined) return []
  const others = all.filter(({ signer }) => signer !== scope.sender && signer !== to)
  const tooFew = round > 1 && others.length >= round - 1 ? [others.slice(0, round - 2)] : []
  return (every ? subsets(others) : [others, ...tooFew]).map((some) => ({
    from,
    message: { value, signatures: [first, ...some] },
  }))
}
