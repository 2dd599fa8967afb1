import type { Ask, ChainBlock, ChainNodeState, Payment } from '../../chain/index.ts'
import { overlay, type NodeId, type Protocol } from '../../core/index.ts'
import type { RunContext, SimulatedNode } from '../../simulator/index.ts'
import { AdoptionWatch, changesAreReported } from './adoption-watch.ts'
import type { ChainEnvironment } from './chain-world.ts'
import { paymentsAreKept, PaymentWatch } from './payment-watch.ts'
import { noRequestLoop, RequestWatch } from './request-watch.ts'

/** The message type of any blockchain. */
export interface TypedMessage {
  readonly type: string
}

/** A blockchain node that accepts payments from clients. */
type Payable<Message, Durable> = Protocol<ChainNodeState<ChainBlock, unknown>, Message, Durable> & {
  pay(payment: Payment): boolean
}

/** The part of a run that receives the results of checks. */
export type Checks = Pick<RunContext<SimulatedNode>, 'violation' | 'checks'>

/** The names of the checks that `watchedNode` adds. */
export const watchedChecks: readonly string[] = [noRequestLoop, paymentsAreKept, changesAreReported]

/**
 * Builds a simulated blockchain node with `make`, and intercepts its inputs and outputs. That allows three checks which
 * an invariant cannot make, because an invariant sees only states:
 *
 * - The node does not request the same blocks in a loop.
 * - It keeps the payments that it has accepted. `poolMax` is the capacity of its pool of pending payments.
 * - It reports each change of its chain, by calling `env.adopt(kept, commands)`. That means that the first `kept`
 *   blocks stay, and that the rest is replaced by one new block for each command.
 */
export function watchedNode<P extends Payable<Message, Durable>, Message extends TypedMessage, Durable>(
  env: ChainEnvironment<Message, Durable>,
  make: (env: ChainEnvironment<Message, Durable>) => P,
  poolMax: number,
  run: Checks,
): P {
  // One watch for each check. It is told of the node's actions, and returns the text of a violation or undefined.
  const requests = new RequestWatch()
  const payments = new PaymentWatch(poolMax)
  const adoptions = new AdoptionWatch()

  const report = (check: string, violation: string | undefined): void => {
    // Record that the run has exercised this check.
    run.checks?.set(check, true)
    if (violation !== undefined) run.violation(check, `${env.self} ${violation}`)
  }

  // Intercept the outputs. Requests for blocks leave through `sendAhead`. These functions can refer to `node` because
  // they are called only once it exists.
  const outputs: Pick<typeof env, 'sendAhead' | 'adopt'> = {
    sendAhead: (to, message, isDeferrable) => {
      if (isAsk(message)) report(noRequestLoop, requests.requested(to, message))
      env.sendAhead(to, message, isDeferrable)
    },
    adopt: (kept, commands) => {
      report(paymentsAreKept, payments.adopted(node.state, kept))
      report(changesAreReported, adoptions.adopted(node.state, kept, commands.length))
      env.adopt(kept, commands)
    },
  }
  // `overlay` gives an environment that behaves like `env`, except for those two methods.
  const node = make(overlay(env, outputs))

  // Intercept the inputs. A node's head is the last block of its chain, `state.applied`. A peer announces its own head
  // in a `head` message.
  const receive = node.receive.bind(node)
  node.receive = (message: Message, from: NodeId) => {
    if (message.type === 'head') requests.announced(from)

    const headBefore = node.state.applied.at(-1)?.id
    receive(message, from)
    if (node.state.applied.at(-1)?.id !== headBefore) report(changesAreReported, adoptions.headChanged(node.state))
  }

  const pay = node.pay.bind(node)
  node.pay = (payment) => {
    const isAccepted = pay(payment)
    if (isAccepted) payments.accepted(payment)
    return isAccepted
  }

  return node
}

/** Whether the message is a request for blocks. */
function isAsk(message: TypedMessage): message is Ask {
  return message.type === 'ask'
}
