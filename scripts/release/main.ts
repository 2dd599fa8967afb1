import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { cpSync, mkdirSync, mkdtempDisposableSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { Argument, Command } from 'commander'
import { parseDocument } from 'yaml'
import { sourceCommit } from '../build/source-commit.ts'
import { artifacts, releaseFolder, root, version } from './artifacts.ts'
import { removeStaleOutput } from './source-maps.ts'
import { softwareBillOfMaterials, thirdPartyLicenses } from './third-party.ts'

const allParts = ['executable', 'archive', 'packages', 'chart']

function run(program: string, ...args: string[]): void {
  execFileSync(program, args, { cwd: root, stdio: ['ignore', 'pipe', 'inherit'], encoding: 'utf8' })
}

function compress(folder: string, archive: string): void {
  const portable = ['--sort=name', '--owner=0', '--group=0', '--numeric-owner', '--mode=u+w,go=rX']
  run('tar', '-czf', archive, ...portable, '-C', dirname(folder), basename(folder))
}

function buildExecutable(): void {
  run(process.execPath, 'scripts/build/executable.ts', artifacts.executable)
  for (const unit of artifacts.units) cpSync(join(root, 'packaging', basename(unit)), unit)
}

function buildArchive(): void {
  const folder = dirname(artifacts.executable)
  cpSync(join(root, 'LICENSE'), join(folder, 'LICENSE'))
  writeFileSync(join(folder, 'THIRD-PARTY-LICENSES.txt'), thirdPartyLicenses())
  writeFileSync(artifacts.sbom, `${JSON.stringify(softwareBillOfMaterials(sourceCommit()), null, 2)}\n`)
  compress(folder, artifacts.archive)
}

function buildPackages(): void {
  run('npx', 'tsc', '-b', 'packages/synod/src/api', 'packages/server/src')
  run('npm', 'run', 'build:libsql')

  const folders = ['packages/synod', 'packages/client', 'packages/server']
  for (const folder of folders) removeStaleOutput(join(root, folder))

  const workspaces = folders.map((folder) => `--workspace=${folder}`)
  run('npm', 'pack', '--loglevel=error', ...workspaces, '--pack-destination', releaseFolder)
}

function buildChart(image: string | undefined): void {
  using scratch = mkdtempDisposableSync(join(tmpdir(), 'synod-release-'))
  const folder = join(scratch.path, 'synod')
  cpSync(join(root, 'packaging/chart'), folder, { recursive: true })
  cpSync(join(root, 'LICENSE'), join(folder, 'LICENSE'))
  if (image !== undefined) {
    const values = parseDocument(readFileSync(join(folder, 'values.yaml'), 'utf8'))
    values.set('image', image)
    writeFileSync(join(folder, 'values.yaml'), values.toString())
  }
  compress(folder, artifacts.chart)
}

function writeChecksums(): void {
  rmSync(artifacts.checksums, { force: true })
  const lines = readdirSync(releaseFolder, { withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ name }) => `${hash('sha256', readFileSync(join(releaseFolder, name)))}  ${name}\n`)
  writeFileSync(artifacts.checksums, lines.join(''))
}

/** Lists the reasons why the source cannot be released under this tag. */
function tagProblems(tag: string): string[] {
  const manifests = ['.', 'packages/synod', 'packages/client', 'packages/server'].map((dir) => `${dir}/package.json`)
  const problems = [...manifests, 'packaging/chart/Chart.yaml'].flatMap((file) => {
    const manifest = parseDocument(readFileSync(join(root, file), 'utf8'))
    return ['version', 'appVersion']
      .filter((field) => manifest.has(field) && `v${String(manifest.get(field))}` !== tag)
      .map((field) => `${file} has ${field} ${String(manifest.get(field))}`)
  })

  const heading = /^## (\S+)/m.exec(readFileSync(join(root, 'CHANGELOG.md'), 'utf8'))?.[1]
  if (`v${heading}` !== tag) problems.push(`the first section of CHANGELOG.md is "${heading}"`)
  if (!/^[\da-f]+$/.test(sourceCommit())) problems.push('the source is not a clone without uncommitted changes')
  return problems
}

const command = new Command('npm run release --')
  .description('Build the release artifacts in dist/release. Nothing is published.')
  .addArgument(new Argument('[parts...]', 'Build only these, and keep the other files').choices(allParts))
  .option('--tag <tag>', 'Fail unless the versions and the changelog match this tag, and all changes are committed')
  .option('--image <reference>', "The chart's default image")
  .parse()
const { tag, image } = command.opts<{ tag?: string; image?: string }>()
const problems = tag === undefined ? [] : tagProblems(tag)
if (problems.length > 0) command.error([`Cannot release ${tag}:`, ...problems].join('\n  '))

const parts = command.args.length > 0 ? command.args : allParts
if (parts === allParts) rmSync(releaseFolder, { recursive: true, force: true })
mkdirSync(releaseFolder, { recursive: true })
if (parts.some((part) => part !== 'chart')) {
  run('npm', 'run', 'build:command')
  run('npm', 'run', 'build:pages')
}

if (parts.includes('executable') || parts.includes('archive')) buildExecutable()
if (parts.includes('archive')) buildArchive()
if (parts.includes('packages')) buildPackages()
if (parts.includes('chart')) buildChart(image)

writeChecksums()
console.log(`Built Synod ${version} (${parts.join(', ')}) in ${releaseFolder}`)
