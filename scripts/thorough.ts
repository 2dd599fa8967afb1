import { test } from 'vitest'

/** Whether the slow tests run. A test may use it to add seeds or raise bounds. */
export const isThorough: boolean = process.env['THOROUGH'] !== undefined

/** Declares a slow test, which `npm test` skips. */
export function thorough(name: string, run: () => Promise<void> | void): void {
  // oxlint-disable-next-line vitest/expect-expect -- the assertions are in `run`
  test(name, { tags: ['slow'] }, run)
}
