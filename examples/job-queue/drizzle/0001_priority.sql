DROP INDEX `next_job`;--> statement-breakpoint
ALTER TABLE `jobs` ADD `priority` integer DEFAULT 5 NOT NULL;--> statement-breakpoint
CREATE INDEX `next_job` ON `jobs` (`status`,`priority`);