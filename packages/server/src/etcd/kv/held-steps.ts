import type { Unary } from 'synod/internal/grpc'
import type { Steps } from 'synod/internal/store'
import { answerNow } from '../failures.ts'
import type { Needs } from '../parts.ts'

// A long read runs in steps, one per tick of the event loop, so that other calls are served in between. One of those
// calls could compact the store, and free the revisions that the read still needs. To prevent that, the read puts a
// hold on the store's log of revisions until it has finished.

/**
 * Calls `step` now, and then once per tick for as long as it returns true, which means that it has more to do. All
 * revisions that are readable now stay readable until the last step.
 */
export function runHeldSteps({ member, responses }: Needs<'member' | 'responses'>, step: () => boolean): void {
  // Most reads finish in their first step, and need no hold.
  const needsMoreSteps = step()
  if (!needsMoreSteps) return

  const { log, compacted: oldestReadableRevision } = member.store
  const release = log.hold(oldestReadableRevision)
  responses.steps.add(() => {
    const hasMore = step()
    if (!hasMore) release()
    return hasMore
  })
}

/**
 * Runs `steps`, a generator that builds and sends a response, until it finishes or the client cancels the call.
 *
 * The call fails if the response turns out to be too long. If `kind` is 'write', the request has been applied by then,
 * so the error must not tell the client that it was rejected.
 */
export function answerInSteps(
  etcd: Needs<'member' | 'responses'>,
  call: Unary,
  steps: Steps<void>,
  kind: 'read' | 'write' = 'read',
): void {
  runHeldSteps(etcd, () => {
    // If the step throws `TooLong`, `answerNow` catches that and fails the call, and `hasMore` stays false.
    let hasMore = false
    const runStep = (): void => {
      hasMore = !call.cancelled && steps.next().done !== true
    }

    answerNow(call, runStep, kind)
    return hasMore
  })
}
