import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { findProgram } from '../scripts/programs.ts'
import { Subprocess } from '../scripts/subprocess.ts'
import { freePorts } from './free-ports.ts'

// Runs Garage, a real S3 server, on the loopback interface. CONTRIBUTING.md says how to install it.

/** Tests that need Garage are skipped without it. `.ci/run` installs it, or reports that it could not. */
export const hasGarage: boolean = findProgram('garage') !== undefined

export interface Garage extends AsyncDisposable {
  /** The name of its only bucket. */
  readonly bucket: string
  /** The variables that lead to this server. They override all that the developer's own environment may set. */
  readonly environment: Readonly<Record<string, string>>
  /** Runs Garage's command line, and returns its output. */
  command(...args: string[]): Promise<string>
}

/** Starts a server with one empty bucket. Disposing of it deletes its data. */
export async function startGarage(): Promise<Garage> {
  const folder = mkdtempSync(join(tmpdir(), 'synod-garage-'))
  const s3Port = await freePorts(2)
  const configFile = join(folder, 'garage.toml')
  writeFileSync(configFile, configuration(folder, s3Port, s3Port + 1))

  // Its log says when it is ready, so the developer's own log level must not apply.
  const env = { ...process.env, RUST_LOG: 'garage=info' }
  const run = (args: string[]): Subprocess => new Subprocess('garage', ['--config', configFile, ...args], { env })
  const server = run(['server'])
  const accessKeyId = `GK${randomBytes(12).toString('hex')}`
  const secretAccessKey = randomBytes(32).toString('hex')

  const garage: Garage = {
    bucket: 'archives',
    environment: {
      AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${s3Port}`,
      AWS_REGION: 'garage',
      AWS_ACCESS_KEY_ID: accessKeyId,
      AWS_SECRET_ACCESS_KEY: secretAccessKey,
      AWS_SESSION_TOKEN: '',
    },
    command: async (...args) => run(args).succeeded(),
    async [Symbol.asyncDispose]() {
      await server.kill()
      rmSync(folder, { recursive: true })
    },
  }

  try {
    await server.said(/S3 API server listening/)

    // The port for commands is opened by another of its tasks, which logs nothing that could be awaited.
    while (server.isRunning && (await run(['status']).ended()).code !== 0) await sleep(50)

    const { stdout: nodeId } = await run(['node', 'id', '--quiet']).ended()
    await garage.command('layout', 'assign', '--zone', 'local', '--capacity', '10G', nodeId.slice(0, 16))
    await garage.command('layout', 'apply', '--version', '1')
    await garage.command('key', 'import', '--yes', accessKeyId, secretAccessKey)
    await garage.command('bucket', 'create', garage.bucket)
    await garage.command('bucket', 'allow', '--read', '--write', '--key', accessKeyId, garage.bucket)
    return garage
  } catch (error) {
    await garage[Symbol.asyncDispose]()
    throw error
  }
}

function configuration(folder: string, s3Port: number, rpcPort: number): string {
  return `
    metadata_dir = ${JSON.stringify(join(folder, 'metadata'))}
    data_dir = ${JSON.stringify(join(folder, 'data'))}
    db_engine = "sqlite"
    replication_factor = 1
    compression_level = "none"
    rpc_bind_addr = "127.0.0.1:${rpcPort}"
    rpc_public_addr = "127.0.0.1:${rpcPort}"
    rpc_secret = "${randomBytes(32).toString('hex')}"

    [s3_api]
    s3_region = "garage"
    api_bind_addr = "127.0.0.1:${s3Port}"
  `
}
