import { relative } from 'node:path'
import type { TestProject } from 'vitest/node'

/** The tests in these folders never start the `synod` command. */
const withoutCommand = /^(?:packages\/(?:synod|web)|scripts)\/|^verify\/(?:formats\/golden|mutants\/runner\/mutants)\./

/** Brings the bundles up to date, unless no test of this run needs them. */
export async function setup({ vitest }: TestProject): Promise<void> {
  const files = vitest.state.getPaths().map((path) => relative(vitest.config.root, path))
  // Watch mode and the mutant runner may add files later.
  const isComplete = !vitest.config.watch && process.env['SYNOD_MUTANT'] === undefined
  if (isComplete && files.every((file) => withoutCommand.test(file))) return
  await (await import('../../packages/server/test/fixtures/bundled-command.ts')).setup()
}
