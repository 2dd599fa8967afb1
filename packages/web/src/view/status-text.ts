import type { Look } from '../recording/lens.ts'

/** For example `leader, term 2`, `frozen, leader` or `down`. */
export function statusText(look: Look | undefined, isFrozen = false): string {
  if (look === undefined) return 'down'
  if (isFrozen) return `frozen, ${look.words}`
  return [look.words, look.number].filter((part) => part !== '').join(', ')
}
