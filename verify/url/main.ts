import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { Checklist } from '../checklist.ts'
import { checkBadStatements } from './bad-statements.ts'
import { balancerNames, findBalancer, type BalancerName } from './balancers.ts'
import { checkLeaderKills } from './leader-kills.ts'
import { checkMemory } from './memory.ts'
import type { Scenario } from './scenario.ts'
import { failures, idlePython, unsafeRetries } from './scenarios/failures.ts'
import { foreignSteps } from './scenarios/foreign-steps.ts'
import { rebuilds } from './scenarios/rebuilds.ts'
import { withSite } from './site.ts'
import { foreignClients, migrationTools, missingToolchain } from './toolchains.ts'

// Goal: unmodified clients work at one URL, with the configurations and the code that the manual shows. Method: run each
// scenario on three new members, behind each balancer. Arguments select scenarios, or one balancer's: `nginx/go`.

interface Entry {
  readonly name: string
  /** Is called after the packages have been installed. */
  readonly load: () => Scenario | Promise<Scenario>
  readonly whySkipped?: string | undefined
}

const here = import.meta.dirname

/** Each has a file in `packages`. */
const packages = [
  'libsql-client',
  'serverless',
  'drizzle',
  'drizzle-kit',
  'payload',
  'payload-migrations',
  'lease',
  'voltagent',
  'sequelize',
]

const sessionClients = ['libsql-client', 'serverless', 'python-libsql', 'python-serverless', 'go'] as const

/** These checks need neither a balancer nor the clients of the lockfile. */
const standalone = ['memory', 'bad-statements', 'leader-kills']

const entries: readonly Entry[] = [
  ...packages.map((name) => ({ name, load: async () => importScenario(name) })),
  ...foreignClients.map((name) => ({ name, load: () => foreignSteps(name), whySkipped: missingToolchain(name) })),
  ...migrationTools.map((name) => ({ name, load: () => rebuilds(name), whySkipped: missingToolchain(name) })),
  ...sessionClients.map((name) => ({
    name: `${name}-failures`,
    load: () => failures(name),
    whySkipped: missingToolchain(name),
  })),
  { name: 'unsafe-retries', load: () => unsafeRetries },
  { name: 'idle', load: () => idlePython, whySkipped: missingToolchain('python-libsql') },
]

/** The title of a failed check selects its scenario, because a check needs those before it. */
const named = process.argv.slice(2).map((argument) => argument.replace(/:.*/, ''))

function selectorsOf(balancer: BalancerName, { name }: Entry): string[] {
  return [name, balancer, `${balancer}/${name}`]
}

function isChosen(selectors: readonly string[]): boolean {
  return named.length === 0 || selectors.some((selector) => named.includes(selector))
}

async function importScenario(name: string): Promise<Scenario> {
  const { scenario } = (await import(`./packages/${name}.ts`)) as { scenario: Scenario }
  return scenario
}

function run(command: string, ...args: readonly string[]): void {
  execFileSync(command, args, { cwd: here, stdio: 'inherit' })
}

async function runScenario(list: Checklist, balancer: BalancerName, { name, load, whySkipped }: Entry): Promise<void> {
  const prefix = `${balancer}/${name}`
  const obstacle = findBalancer(balancer) === undefined ? `${balancer} is not installed` : whySkipped
  if (obstacle !== undefined) return list.check(prefix, () => undefined, obstacle)

  try {
    // A large package blocks this process as it loads, so it would not notice that the balancer closes a connection.
    const scenario = await load()

    await withSite(balancer, async (site) => {
      await scenario(site, async (title, step) => list.check(`${prefix}: ${title}`, step))
    })
  } catch (error) {
    await list.check(`${prefix}: the steps outside its checks`, async () => Promise.reject(error))
  }
}

const allSelectors = balancerNames.flatMap((balancer) => entries.flatMap((entry) => selectorsOf(balancer, entry)))
const known = new Set(['types', ...standalone, ...allSelectors])
const unknown = named.find((name) => !known.has(name))
if (unknown !== undefined) {
  const choices = ['types', ...standalone, ...balancerNames, ...entries.map(({ name }) => name)]
  console.error(`There is no check "${unknown}". Choose from: ${choices.join(', ')}`)
  process.exit(2)
}

// Unlike `npm ci`, this keeps an installation that matches the lockfile.
if (isChosen(['types', ...allSelectors])) run('npm', 'install', '--no-save', '--prefix', here)

// The scenarios start more than 100 processes, whose modules are then compiled only once.
process.env['NODE_COMPILE_CACHE'] = join(here, 'node_modules/.cache/node-compile')

const list = new Checklist('url')
if (isChosen(['types'])) {
  await list.check('types: the scenarios and the code in the manual fit the packages', () => {
    run(join(here, '../../node_modules/.bin/tsc'))
  })
}
if (isChosen(['memory'])) await checkMemory(list)
if (isChosen(['bad-statements'])) await checkBadStatements(list)
if (isChosen(['leader-kills'])) await checkLeaderKills(list)
for (const entry of entries) {
  const chosen = balancerNames.filter((balancer) => isChosen(selectorsOf(balancer, entry)))
  for (const balancer of chosen) await runScenario(list, balancer, entry)
}
process.exitCode = list.finish()
