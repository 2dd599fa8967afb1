import {
  joinBytes,
  Malformed,
  Reader,
  Writer,
  type Failure,
  type Index,
  type NodeId,
  type Signs,
  type SnapshotSink,
  type SnapshotSource,
  type StateMachine,
} from '../core/index.ts'
import { readSnapshot, snapshotOf } from './ledger-snapshot.ts'
import { initialLedger, Ledger, type Account, type LedgerState, type PaymentRefusal } from './ledger.ts'
import { isSound, readPayment, writePayment, type Payment } from './payment.ts'
import { emptyPool, Pool } from './pool.ts'

/** The callbacks through which a client of `ReplicatedLedger` receives its result. */
export interface LedgerContext {
  /** Called when the payment has been applied. */
  paid(): void
  /** Called when the payment was rejected. It will never be applied. */
  refused(reason: PaymentRefusal | 'malformed'): void
  /** Called when a read may proceed, with a function that returns an account's current state. */
  readable(account: (id: NodeId) => Account): void
  /** Called when the cluster could not complete the request. */
  failed(error: Failure): void
}

/**
 * The blockchain ledger as a state machine for a replicated log. Each command is a block whose payments are accepted or
 * rejected individually, in order. Blocks are never undone, so if two payments spend the same money, the first one is
 * final.
 */
export class ReplicatedLedger implements StateMachine<LedgerContext> {
  private state: LedgerState
  private readonly ledger: Ledger
  private readonly verifier: Pick<Signs, 'verify'>

  /** `verifier` must know the keys of all accounts, and give the same result on every member. */
  constructor(chain: string, balances: Readonly<Record<NodeId, number>>, verifier: Pick<Signs, 'verify'>) {
    this.state = initialLedger(chain, balances)
    // These blocks have no producer, so there are no rewards.
    this.ledger = new Ledger(() => this.state, { reward: 0, maturity: 0 })
    this.verifier = verifier
  }

  /**
   * Applies one command, which is a batch of payments. `contexts` has the callbacks for each payment, in the same
   * order. Only the member that the clients are waiting on has them.
   */
  apply(_index: Index, operations: Uint8Array, contexts: readonly LedgerContext[] | undefined): void {
    // The ledger accepts a block only as a whole, so first pick out the valid payments. A pool does that: it accepts
    // each payment that is valid after those before it.
    const accepted = emptyPool()
    const pool = new Pool(() => accepted, this.ledger, Infinity)
    const payments = decodePayments(operations)

    for (const [i, payment] of payments.entries()) {
      const sound = payment !== undefined && isSound(payment, this.verifier)
      const refusal = sound ? pool.take(payment) : 'malformed'
      if (refusal === undefined) contexts?.[i]?.paid()
      // This pool has no size limit and is never 'full'. The test only narrows the type.
      else if (refusal !== 'full') contexts?.[i]?.refused(refusal)
    }

    // If decoding stopped early, the clients of the remaining operations still need an answer.
    for (const context of contexts?.slice(payments.length) ?? []) context.refused('malformed')

    this.ledger.apply({ producer: undefined, payments: accepted.payments })
  }

  read(context: LedgerContext): void {
    context.readable((id) => this.ledger.account(id))
  }

  fail(context: LedgerContext, error: Failure): void {
    context.failed(error)
  }

  snapshot(): SnapshotSource {
    return snapshotOf(this.state)
  }

  /** Collects the chunks of a snapshot, and replaces the state once all have arrived. */
  install(): SnapshotSink {
    const chunks: Uint8Array[] = []
    return {
      write: (bytes) => void chunks.push(bytes.slice()),
      finish: () => {
        this.state = readSnapshot(joinBytes(chunks))
      },
    }
  }
}

/** Encodes a payment as an operation for `ReplicatedLedger`. */
export function paymentOperation(payment: Payment): Uint8Array {
  const out = new Writer(256)
  writePayment(payment, out)
  return out.written.slice()
}

/**
 * Decodes a command, which is a series of operations that each begin with their length. An operation that is not a
 * payment yields undefined. An invalid length ends the list, because the next operation cannot be found.
 */
function decodePayments(operations: Uint8Array): (Payment | undefined)[] {
  const payments: (Payment | undefined)[] = []
  const input = new Reader(operations)
  while (input.at < input.end) {
    const operation = unlessMalformed(() => input.bytes())
    if (operation === undefined) break
    payments.push(unlessMalformed(() => decodePayment(operation)))
  }
  return payments
}

function decodePayment(operation: Uint8Array): Payment {
  const input = new Reader(operation)
  const payment = readPayment(input)
  input.done()
  return payment
}

/** Returns the result of `read`, or undefined if its input is malformed. */
function unlessMalformed<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof Malformed) return undefined
    throw error
  }
}
