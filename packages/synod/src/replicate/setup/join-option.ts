import { readSwitch } from '../../core/index.ts'

/** Reads the option `join`, which may come from the environment as a text. Throws a `TypeError` if it is invalid. */
export function readJoin(value: unknown): boolean | 'auto' {
  if (value === 'auto') return 'auto'

  try {
    return readSwitch('join', value)
  } catch (cause) {
    throw new TypeError(`join must be true, false or 'auto', but got ${JSON.stringify(value)}`, { cause })
  }
}
