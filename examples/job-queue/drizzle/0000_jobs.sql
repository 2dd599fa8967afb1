CREATE TABLE `jobs` (
	`id` integer PRIMARY KEY NOT NULL,
	`task` text NOT NULL,
	`status` text NOT NULL,
	`attempt` integer DEFAULT 0 NOT NULL
);
--> statement-breakpoint
CREATE INDEX `next_job` ON `jobs` (`status`);