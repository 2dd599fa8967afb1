// Where the stack overflows depends on the compiler, so it differs between two runs of a seed. These functions hide that
// from the run: as long as the storage is correct, their callers cannot tell at which point it has happened.
import { isStackOverflow } from '../../../packages/synod/src/sqlite/node-sqlite.ts'

/**
 * Calls `action` with the stack nearly full, and again with a little more room after each overflow, until it returns. So
 * the action is interrupted at one call after another, and completes once.
 */
export function retryAtStackLimit(action: () => void): void {
  // Any other error is passed up as a value, because throwing it through thousands of frames would take long.
  let failure: { readonly error: unknown } | undefined

  const descend = (): void => {
    try {
      descend()
    } catch {
      try {
        action()
      } catch (error) {
        if (isStackOverflow(error)) throw error
        failure = { error }
      }
    }
  }

  descend()
  if (failure !== undefined) throw failure.error
}

/**
 * Calls `step` at every level of an endless recursion, and throws the error of the stack overflow. Thousands of steps
 * would take long, so the recursion begins only `headroom` frames before the limit.
 */
export function overflowIn(headroom: number, step: (level: number) => void): never {
  const recurse = (level: number): never => {
    step(level)
    return recurse(level + 1)
  }

  let framesLeft = headroom
  let overflow: unknown
  const descend = (): void => {
    try {
      descend()
      if (framesLeft-- === 0) recurse(0)
    } catch (error) {
      overflow = error
    }
  }

  descend()
  throw overflow
}
