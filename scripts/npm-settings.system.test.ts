import { execFileSync } from 'node:child_process'
import { copyFileSync, existsSync, mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'

// Goal: `npm ci` can build a clone in every environment. Method: a project with Synod's `.npmrc` and one development tool.

const settings = join(import.meta.dirname, '../.npmrc')

test('the build tools are installed even if NODE_ENV is production', () => {
  using project = mkdtempDisposableSync(join(tmpdir(), 'synod-npm-'))
  copyFileSync(settings, join(project.path, '.npmrc'))
  writeFileSync(join(project.path, 'package.json'), JSON.stringify({ devDependencies: { compiler: 'file:compiler' } }))

  mkdirSync(join(project.path, 'compiler'))
  writeFileSync(join(project.path, 'compiler/package.json'), JSON.stringify({ name: 'compiler', version: '1.0.0' }))

  // The variables of an npm that runs this test would override the file.
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('npm_'))
  const env = { ...Object.fromEntries(inherited), NODE_ENV: 'production' }
  execFileSync('npm', ['install', '--offline'], { cwd: project.path, env })

  expect(existsSync(join(project.path, 'node_modules/compiler'))).toBe(true)
})
