// CabloyJS calls this bean at each login. Its own is in a-useronline, which needs the workflow engine too.
module.exports = app => {
  class UserOnline extends app.meta.BeanBase {
    async register() {}
  }
  return UserOnline;
};
