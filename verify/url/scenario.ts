import type { Client } from '@libsql/client'
import type { Check } from '../libraries/run.ts'
import type { Cluster } from './cluster.ts'

/** A new, empty cluster behind one balancer. */
export interface Site {
  /** The balancer's URL, which begins with `https:`. */
  readonly url: string
  readonly authToken: string
  /** For a client's process: it trusts the balancer's certificate, and has `DATABASE_URL` and `DATABASE_TOKEN`. */
  readonly env: NodeJS.ProcessEnv
  /** A temporary folder. */
  readonly folder: string
  readonly cluster: Cluster
  /** Goes through the balancer, to prepare and inspect the data. */
  readonly client: Client
  /** Restarts the members that have ended, and waits until the balancer uses all three. */
  heal(): Promise<void>
  /** Restarts the balancer with the retry setting against which the manual warns. */
  useUnsafeRetries(): Promise<void>
}

/** Runs checks in order. Each may build on the data of those before it. */
export type Scenario = (site: Site, check: Check) => Promise<void>

/** Returns the first column of a query's rows. */
export async function column({ client }: Site, sql: string): Promise<unknown[]> {
  const { rows } = await client.execute(sql)
  return rows.map((row) => row[0])
}
