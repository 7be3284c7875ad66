/** Routing updates and statistics, which proxies and database agents exchange. */
export { proxyRoutinesSql } from '../src/moving/routines.ts';
export { DRAIN_TIMING, NewsFeed, singleServerFeed, type ClientDrain } from '../src/routing/news-feed.ts';
export { NEWS_PATH, type Access, type AgentAddress, type Offer, type Role } from '../src/routing/news.ts';
export { provenAccount, remoteNews, serveNews } from '../src/routing/remote-news.ts';
export { Routes } from '../src/routing/routes.ts';
export { labelledUser, VERSION_LENGTH } from '../src/statistics/instance-label.ts';
export { sendReport, STATEMENTS_PATH } from '../src/statistics/remote-reports.ts';
