import { resolveConfig } from 'vite'
import { expect, test } from 'vitest'
import common from '../vite.common.config.ts'

// Vite cannot build in a path that contains `#`, so a plugin (plugins/path-check.ts) stops it with a clear message.

/** Resolves the web package's Vite configuration as if the repository were at `root`, which runs that check. */
async function configureIn(root: string): Promise<unknown> {
  return resolveConfig({ ...common, root, configFile: false, logLevel: 'silent' }, 'build')
}

test('a build in a path with # says what to do', async () => {
  await expect(configureIn('C#/synod')).rejects.toThrow('Move the clone')
})

test('other unusual characters are accepted', async () => {
  await expect(configureIn('100% é/synod')).resolves.toBeDefined()
})
