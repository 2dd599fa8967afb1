import type { Unary } from 'synod/internal/grpc'
import type { Steps } from 'synod/internal/store'
import { answerNow } from '../failures.ts'
import type { Needs } from '../parts.ts'

// Long reads run in steps, one per tick of the event loop, so that other calls are served in between. Meanwhile they
// hold the revision log, so that a compaction does not free the revisions that they are reading.

/**
 * Calls `step` now, and then once per tick. `step` returns true if there is more to do, and false when it has finished.
 * Until then, the store keeps the revisions that are readable now.
 */
export function runHeldSteps({ member, responses }: Needs<'member' | 'responses'>, step: () => boolean): void {
  if (!step()) return

  const { log, compacted } = member.store
  const release = log.hold(compacted)
  responses.steps.add(() => {
    const hasMore = step()
    if (!hasMore) release()
    return hasMore
  })
}

/**
 * Advances `steps`, a generator that builds and sends the response, until it finishes or the call is canceled. Fails
 * the call if the response is too long. `kind` decides whether that failure says that the request may have been
 * applied.
 */
export function answerInSteps(
  etcd: Needs<'member' | 'responses'>,
  call: Unary,
  steps: Steps<void>,
  kind: 'read' | 'write' = 'read',
): void {
  runHeldSteps(etcd, () => {
    // Stays false if the step throws.
    let hasMore = false
    const runStep = (): void => {
      hasMore = !call.cancelled && steps.next().done !== true
    }

    answerNow(call, runStep, kind)
    return hasMore
  })
}
