import { overlay, type Environment, type NodeId, type Signs } from 'synod/internal/core'

// The environment of a node in `synod chain dev`. The nodes use real connections, so a partition is imitated by
// discarding messages before they are sent.

type Sends = Pick<Environment<never, never>, 'self' | 'send' | 'sendAhead'>

/** A protocol reaches the outside world through its environment. This adds partitions and signatures to one. */
export function nodeEnvironment<Env extends Sends>(
  env: Env,
  reaches: (peer: NodeId) => boolean,
  signs: Signs,
): Env & Signs {
  return Object.assign(partitioned(env, reaches), boundMethodsOf(signs))
}

/** Returns a view of the environment (an `overlay`) whose two send methods lose messages to unreachable peers. */
function partitioned<Env extends Sends>(env: Env, reaches: (peer: NodeId) => boolean): Env {
  return overlay(env, {
    send: (to: NodeId, message: never) => {
      if (to === env.self || reaches(to)) env.send(to, message)
    },
    sendAhead: (to: NodeId, message: never, deferrable?: boolean) => {
      if (to === env.self || reaches(to)) env.sendAhead(to, message, deferrable)
    },
  }) as Env
}

/** Binds the methods, so that they can be copied onto an environment. */
function boundMethodsOf(signs: Signs): Signs {
  return {
    sign: (statement) => signs.sign(statement),
    verify: (signer, statement, signature) => signs.verify(signer, statement, signature),
  }
}
